/**
 * Decides which series of a history a user gets.
 *
 * The brokers decide it: a sample with the user's login has only the topics and groups that the user may describe.
 */
import type { UserClients } from "../handler.js"
import { perUser } from "../handler.js"
import { listBrokers } from "./brokers.js"
import type { History } from "./history.js"
import { takeSample } from "./take-sample.js"

export interface Visible {
  readonly cluster: boolean
  topic(name: string): boolean
  /** The user may describe both the group and the topic of this `lagKey`. */
  lag(key: string): boolean
}

const remembered = perUser(() => ({
  untilMs: Number.NEGATIVE_INFINITY,
  visible: undefined as Promise<Visible> | undefined,
}))

/** A change of the ACLs counts after one interval of the history. Errors: ClientError. */
export function visibleFor(user: UserClients, history: History): Promise<Visible> | Visible {
  // Without security, the history has the same login as the user.
  if (!user.hasSecurity)
    return { cluster: history.sample?.mayDescribeCluster ?? true, topic: () => true, lag: () => true }
  const last = remembered(user)
  const nowMs = user.env.clock.monotonicMs()
  if (last.visible === undefined || nowMs >= last.untilMs)
    Object.assign(last, { untilMs: nowMs + history.intervalMs("hour"), visible: ask(user) })
  return last.visible!
}

async function ask({ lookup: { cluster } }: UserClients): Promise<Visible> {
  const { mayDescribeCluster, topics, brokers, lags } = await takeSample(cluster, await listBrokers(cluster))
  const hosted = () =>
    [...brokers.values()].flatMap((each) => [...(each?.counters.values() ?? [])].map(({ topic }) => topic))
  const names = new Set(topics?.keys() ?? hosted())
  const keys = new Set(lags.ofReaders.keys())
  return { cluster: mayDescribeCluster, topic: (name) => names.has(name), lag: (key) => keys.has(key) }
}
