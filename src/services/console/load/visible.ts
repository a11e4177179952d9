/**
 * Decides which series of a history a user gets.
 *
 * The brokers decide it: a sample with the user's login has only the topics and groups that the user may describe.
 */
import { perUser } from "../../../client/admin/diagnosis/inquirer.js"
import type { UserClients } from "../handler.js"
import { listBrokers } from "./brokers.js"
import type { History } from "./history.js"
import type { Sample } from "./sample.js"
import { takeSample } from "./take-sample.js"

export interface Visible {
  readonly cluster: boolean
  topic(name: string): boolean
  /** The user may describe both the group and the topic of this `lagKey`. */
  lag(key: string): boolean
  /** The rates of brokers and of the cluster contain only topics that the user may describe. */
  allTopics(): boolean
  /** The same for their lags. */
  allLags(): boolean
}

const remembered = perUser(() => ({
  untilMs: Number.NEGATIVE_INFINITY,
  visible: undefined as Promise<Visible> | undefined,
}))

/** A change of the ACLs counts after one interval of the history. Errors: ClientError. */
export function visibleFor(user: UserClients, history: History): Promise<Visible> | Visible {
  // Without security, the history has the same login as the user.
  if (!user.hasSecurity) {
    const yes = () => true
    return { cluster: history.sample?.mayDescribeCluster ?? true, topic: yes, lag: yes, allTopics: yes, allLags: yes }
  }
  const last = remembered(user)
  const nowMs = user.env.clock.monotonicMs()
  if (last.visible === undefined || nowMs >= last.untilMs)
    Object.assign(last, { untilMs: nowMs + history.intervalMs("hour"), visible: ask(user, history) })
  return last.visible!
}

function topicsOf({ topics, brokers }: Sample): Set<string> {
  const hosted = () =>
    [...brokers.values()].flatMap((each) => [...(each?.counters.values() ?? [])].map(({ topic }) => topic))
  return new Set(topics?.keys() ?? hosted())
}

async function ask({ lookup: { cluster } }: UserClients, history: History): Promise<Visible> {
  const all = history.sample
  const own = await takeSample(cluster, await listBrokers(cluster))
  const names = topicsOf(own)
  const keys = new Set([...own.lags.ofReaders.keys(), ...own.jobs.keys()])
  const hiddenTopics = [...(all ? topicsOf(all) : [])].filter(
    (name) => !names.has(name) && !all?.topics?.get(name)?.isInternal,
  )
  const hiddenLags = [...(all?.lags.ofReaders.keys() ?? [])].filter((key) => !keys.has(key))
  return {
    cluster: own.mayDescribeCluster,
    topic: (name) => names.has(name),
    lag: (key) => keys.has(key),
    // What the history's next sample lacks too was not hidden, but deleted.
    allTopics: () => hiddenTopics.every((name) => history.sample?.topics?.has(name) === false),
    allLags: () =>
      hiddenLags.every((key) => history.sample?.lags.hasAllGroups && !history.sample.lags.ofReaders.has(key)),
  }
}
