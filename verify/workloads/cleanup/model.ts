/**
 * Decides whether a committed setting or request has allowed the loss of a record.
 *
 * Settings count from the first request for them until `outdatedMsMax` after the next ones were committed.
 */
export type Settings = Readonly<Record<string, string>>

/** A broker trusts an answer for its session of 2 s, and a controller trusts its majority for 2 s. */
export const outdatedMsMax = 4500

/** What can remove the records of a topic. Negative: no limit. */
export interface Rules {
  readonly policy: string
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly compactionLagMs: number
}

export interface SentRecord {
  readonly key: string
  readonly bytes: number
  readonly timestamp: number
  readonly sentMs: number
  /** Undefined: it was not acknowledged, and may have any offset. */
  offset: number | undefined
}

/** `cluster`: the defaults in the metadata. `file`: those of the nodes. */
export const rulesOf = (own: Settings, cluster: Settings, file: Settings): Rules => {
  const find = (name: string, brokerName = `log.${name}`): string | undefined =>
    own[name] ?? cluster[brokerName] ?? file[brokerName]
  return {
    policy: find("cleanup.policy") ?? "delete",
    retentionMs: Number(find("retention.ms") ?? 7 * 86_400_000),
    retentionBytes: Number(find("retention.bytes") ?? -1),
    compactionLagMs: Number(own["min.compaction.lag.ms"] ?? 0),
  }
}

/** A topic with one partition, from its creation to its deletion. All times are wall times. */
export class TopicModel {
  readonly records: SentRecord[] = []
  trimmedBelow = 0
  readonly #periods: { readonly rules: Rules; untilMs: number }[] = []

  constructor(
    readonly name: string,
    public own: Settings,
  ) {}

  requested(rules: Rules): void {
    this.#periods.push({ rules, untilMs: Number.POSITIVE_INFINITY })
  }

  /** The last request has replaced all earlier settings. */
  committed(nowMs: number): void {
    for (const period of this.#periods.slice(0, -1)) period.untilMs = Math.min(period.untilMs, nowMs + outdatedMsMax)
  }

  mayBeGone(record: SentRecord, nowMs: number): boolean {
    if (record.offset! < this.trimmedBelow) return true
    return this.#periods.some(({ rules, untilMs }) => this.#allows(rules, Math.min(untilMs, nowMs), record))
  }

  #allows(rules: Rules, atMs: number, record: SentRecord): boolean {
    if (record.sentMs > atMs) return false
    const ageMs = atMs - record.timestamp
    const later = this.records.filter(({ offset = Infinity, sentMs }) => offset > record.offset! && sentMs <= atMs)
    const laterBytes = later.reduce((sum, { bytes }) => sum + bytes, 0)
    const isExpired =
      (rules.retentionMs >= 0 && ageMs > rules.retentionMs) ||
      (rules.retentionBytes >= 0 && laterBytes >= rules.retentionBytes)
    const isReplaced = ageMs >= rules.compactionLagMs && later.some(({ key }) => key === record.key)
    return (rules.policy.includes("delete") && isExpired) || (rules.policy.includes("compact") && isReplaced)
  }
}
