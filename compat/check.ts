/**
 * Defines the type of a compatibility check, which tests the broker with one real client or tool, and the context that
 * it receives.
 *
 * `main.ts` runs the checks. A check passes if `run` returns, fails if it throws, and is skipped if it throws `Skip`
 * (`work.ts`). `exactPromises` chooses producer settings for checks that run while leaders move.
 */

export interface CheckContext {
  readonly bootstrap: string
  readonly host: string
  readonly port: number
  /** The broker's data directory. Undefined if this process cannot read it. */
  readonly dataDirectory: string | undefined
  /** The broker that a check starts if it starts its own brokers. Apache Kafka is used to test the check itself. */
  readonly against: "ottla" | "kafka"
  /** Settings for brokers that the check starts. */
  readonly brokerSettings: Readonly<Record<string, string>>
  /** While the check runs, partition leaders move between nodes, and nodes are killed. */
  readonly leadersMove: boolean
  /** Returns a topic name that no other check uses. */
  topic(purpose: string): string
}

export interface Check {
  /** The name that selects the check: `npm run compat -- name`. */
  readonly name: string
  /** Client and version, for the summary. */
  readonly about: string
  /** False: the check starts its own brokers. */
  readonly needsBroker?: boolean
  /** The reason why the check cannot pass while leaders move, not even on Apache Kafka. */
  readonly needsCalm?: string
  /**
   * If true, some of the client's calls fail when a broker that they are connected to is killed. So leaders move during
   * this check, but no node is killed.
   */
  readonly needsAllBrokers?: boolean
  run(context: CheckContext): Promise<string | undefined>
}

/**
 * Returns the producer settings for checks that expect each record exactly once, at its acknowledged offset. If leaders
 * move, all producers use acks=all and idempotence. With acks=1 records may be lost, and without idempotence they may
 * be duplicated, on Apache Kafka too.
 */
export function exactPromises<Promised extends { readonly acks: number; readonly idempotent: boolean }>(
  { leadersMove }: CheckContext,
  promises: readonly Promised[],
): Promised[] {
  return promises.map((promise) => (leadersMove ? { ...promise, acks: -1, idempotent: true } : promise))
}
