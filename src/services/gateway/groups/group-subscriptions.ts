/**
 * Decides which member of a group serves a subscription and a request.
 *
 * `subscribe` cannot know how its caller will poll. A subscription that is polled with its id or a position has its own
 * member. All others share one member from the first plain request on, which is a request that names neither.
 */
import type { Isolation } from "../../../client/cluster/lookup.js"
import { Problem } from "../../../core/http/problem.js"
import { missingPosition, notStarted, otherTopics, unknownConsumer, whichConsumer } from "./group-problems.js"
import type { GroupSession, Subscription } from "./group-session.js"
import type { GroupCall, GroupSessions } from "./group-sessions.js"
import { isForPlainRequests, type Use } from "../../../core/protocol/member-mark.js"

export interface GroupRequest extends GroupCall {
  readonly kind: "poll" | "commit" | "seek" | "describe" | "delete"
  readonly consumerId: string | undefined
  readonly hasPosition: boolean
}

const isShared = ({ use }: GroupSession): boolean => use === "plain"

const readsTheSame = (a: Subscription, b: Subscription): boolean =>
  a.isolation === b.isolation && a.gathers === b.gathers && [...a.topics].sort().join() === [...b.topics].sort().join()

/**
 * Returns the isolation for a subscription that names none: that of the workers that it may join, because another one
 * would be refused. A worker that it replaces by its name does not count. Errors: as `subscribe`.
 */
export async function isolationOf(
  sessions: GroupSessions,
  call: GroupCall,
  name: string | undefined,
): Promise<Isolation> {
  await takeOver(sessions, call, false)
  const others = forPlainRequests(sessions, call).filter(
    ({ subscriptions }) =>
      name === undefined || subscriptions.size !== 1 || [...subscriptions.values()][0]!.name !== name,
  )
  return (others.find(isShared) ?? others[0])?.subscription.isolation ?? "read_committed"
}

/** Resolves when the group skips no later record. Errors: Problem 404, 409, 429, 503; errors of the client. */
export async function subscribe(sessions: GroupSessions, call: GroupCall, subscription: Subscription): Promise<void> {
  await addToGroup(sessions, call, subscription)
  if (subscription.from === "latest") await storeStarts(sessions, call, subscription.consumerId)
}

/** A subscription that fails here ends, because its caller does not know it. */
async function storeStarts(sessions: GroupSessions, call: GroupCall, consumerId: string): Promise<void> {
  const session = sessions.find(call, consumerId)
  if (session === undefined) throw unknownConsumer(call.group, consumerId)
  try {
    await sessions.use(call, session, () => session.storeStarts())
    if (session.consumer.lacksStart) await refuseIfStartIsToCome(sessions, call)
  } catch (error) {
    const present = sessions.find(call, consumerId)
    if (present === session) await unsubscribe(sessions, session, consumerId)
    if (present === session || present === undefined) throw error
    // A plain request has moved the subscription to the shared member.
    await storeStarts(sessions, call, consumerId)
  }
}

/**
 * The consumer has given up its wait for the start of another member, because other clients may never commit one. But a
 * member of a gateway does, unless that has ended, and then the group removes it. Errors: Problem 503.
 */
async function refuseIfStartIsToCome(sessions: GroupSessions, call: GroupCall): Promise<void> {
  const { user, group } = call
  const others = await sessions.elsewhere(call)
  if (others.some(({ mark }) => user.ids.read(group, mark.consumerId)?.options.from === "latest"))
    throw notStarted(group, "wait until the group has removed the members of a gateway that has ended")
}

async function addToGroup(sessions: GroupSessions, call: GroupCall, subscription: Subscription): Promise<void> {
  const { name } = subscription
  await takeOver(sessions, call, false)
  for (const each of sessions.of(call).filter(isShared)) {
    const earlier = name && [...each.subscriptions.values()].find((other) => other.name === name)
    await checkRights(call, each)
    const isOnlyWorker = earlier && each.subscriptions.size === 1
    if (!isOnlyWorker && !readsTheSame(each.subscription, subscription)) throw otherTopics(call.group, 409)
    if (earlier && !(isOnlyWorker && each.subscription === earlier))
      await unsubscribe(sessions, each, earlier.consumerId)
  }
  const shared = sessions.of(call).find((each) => isShared(each) && readsTheSame(each.subscription, subscription))
  const replacesMember = sessions
    .of(call)
    .some(({ subscriptions }) => name !== undefined && [...subscriptions.values()].some((each) => each.name === name))
  if (shared === undefined || replacesMember) return void (await sessions.join(call, subscription, "new"))
  shared.addSubscription(subscription)
  shared.unused.add(subscription)
  try {
    await sessions.use(call, shared, () => {})
  } catch (error) {
    shared.removeSubscription(subscription.consumerId)
    if (!(error instanceof Problem && error.status === 404)) throw error
    await sessions.join(call, subscription, "new")
  }
}

/** Ends a subscription. Its member leaves the group unless it serves others. */
export async function unsubscribe(sessions: GroupSessions, session: GroupSession, consumerId: string): Promise<void> {
  session.removeSubscription(consumerId)
  if (session.subscriptions.size === 0 && !session.hasUnknownSubscriptions) await sessions.end(session)
}

/** Undefined: the caller has no such consumer. Errors: Problem 400, 404, 409, 429; errors of the client. */
export async function sessionFor(sessions: GroupSessions, request: GroupRequest): Promise<GroupSession | undefined> {
  const { kind, consumerId, hasPosition } = request
  const needsMemory = !hasPosition && kind !== "describe" && kind !== "delete"
  while (consumerId !== undefined && sessions.moves.has(consumerId)) await sessions.moves.get(consumerId)
  if (consumerId === undefined) await takeOver(sessions, request, true)
  else if (sessions.find(request, consumerId) === undefined) await sessions.adopt(request, consumerId, needsMemory)
  if (consumerId === undefined && !hasPosition) {
    const shared = await sharedSession(sessions, request)
    if (shared !== undefined) return shared
  }
  const id = consumerId ?? onlyId(sessions, request)
  const session = id === undefined ? undefined : sessions.find(request, id)
  if (session === undefined) return undefined
  await checkRights(request, session)
  if (sessions.moves.has(id!) || sessions.find(request, id!) !== session)
    return sessionFor(sessions, { ...request, consumerId: id })
  if (needsMemory && session.usesPositions) {
    if (session.isAdopted && !request.isHome) return undefined
    throw missingPosition()
  }
  const subscription = session.subscriptions.get(id!)!
  // Its caller may wait for a share of the partitions before the first poll.
  if (kind === "describe" && session.isPolledById && session.unused.has(subscription))
    return moveOut(sessions, request, session, subscription, "new")
  if (kind === "delete") session.unused.delete(subscription)
  const isClaimed = hasPosition || kind === "poll" || kind === "seek"
  return isClaimed ? ownSession(sessions, request, session, subscription) : session
}

const checkRights = async ({ user }: GroupCall, session: GroupSession | undefined): Promise<void> =>
  session === undefined || session.user === user ? undefined : user.rights.check(session.subscription)

const forPlainRequests = (sessions: GroupSessions, call: GroupCall): GroupSession[] =>
  sessions.of(call).filter(({ use }) => isForPlainRequests(use))

/** Continues the members that the node of the previous coordinator had for requests without an id. */
async function takeOver(sessions: GroupSessions, call: GroupCall, takesOnlyMember: boolean): Promise<void> {
  if (!call.isHome || forPlainRequests(sessions, call).length > 0) return
  const all = await sessions.elsewhere(call)
  for (const { member, mark } of all)
    if (mark.isOfNode && (isForPlainRequests(mark.use) || (takesOnlyMember && all.length === 1)))
      sessions.continue(call, member, mark)
}

/** Errors: Problem 409. */
function onlyId(sessions: GroupSessions, request: GroupRequest): string | undefined {
  const own = sessions.of(request).filter(({ isAdopted }) => request.isHome || !isAdopted)
  const ids = own.flatMap(({ subscriptions }) => [...subscriptions.keys()])
  if (ids.length < 2) return ids[0]
  const otherWay = request.kind === "seek" ? "stop the consumers and wait for the end of their leases, or " : ""
  throw whichConsumer(`${request.group} has ${ids.length} consumers that poll with their ids`, otherWay)
}

/**
 * Returns the one member for plain requests. The members of the other subscriptions leave the group.
 *
 * A poll does not show its sender, so it is refused while a subscription reads other topics. Its status makes the
 * workers subscribe again, which now fails for those topics, and their member ends with its lease.
 */
async function sharedSession(sessions: GroupSessions, request: GroupRequest): Promise<GroupSession | undefined> {
  const choose = (): GroupSession | undefined => {
    const all = forPlainRequests(sessions, request)
    return all.find(({ use }) => use === "plain") ?? all[0]
  }
  const shared = choose()
  await checkRights(request, shared)
  if (shared !== choose()) return sharedSession(sessions, request)
  if (shared === undefined) return undefined
  const others = forPlainRequests(sessions, request).filter((each) => each !== shared)
  const same = others.filter((each) => readsTheSame(each.subscription, shared.subscription))
  shared.use = "plain"
  shared.unused = new WeakSet()
  shared.isPolledById = false
  for (const other of same) {
    const left = sessions.end(other)
    for (const each of other.subscriptions.values()) shared.addSubscription(each, left)
  }
  if (request.kind === "poll" && same.length < others.length) throw otherTopics(request.group, 404)
  return shared
}

/** Returns the member of a subscription that reads with its id or with positions. */
async function ownSession(
  sessions: GroupSessions,
  request: GroupRequest,
  session: GroupSession,
  subscription: Subscription,
): Promise<GroupSession> {
  const { hasPosition, group } = request
  const isMember = subscription === session.subscription
  const isOnly = session.onlyId !== undefined
  if (hasPosition ? isMember && (isOnly || !session.ledger.holds) : isMember || isOnly) {
    if (hasPosition) session.ledger.giveBack()
    session.isPolledById ||= request.kind === "poll"
    if (hasPosition || session.use === "new") session.use = hasPosition ? "position" : "id"
    return session
  }
  if (!isMember) return moveOut(sessions, request, session, subscription, hasPosition ? "position" : "id")
  // Other workers use the member that has this id.
  await unsubscribe(sessions, session, subscription.consumerId)
  throw unknownConsumer(group, subscription.consumerId)
}

/** Gives a subscription of a shared member its own. Further requests with its id wait for that. */
function moveOut(
  sessions: GroupSessions,
  call: GroupCall,
  shared: GroupSession,
  subscription: Subscription,
  use: Use,
): Promise<GroupSession> {
  const { consumerId } = subscription
  const move = async (): Promise<GroupSession> => {
    await unsubscribe(sessions, shared, consumerId)
    return sessions.join(call, subscription, use)
  }
  const moved = move().finally(() => sessions.moves.delete(consumerId))
  sessions.moves.set(consumerId, Promise.allSettled([moved]))
  return moved
}
