/**
 * Checks that retention removes only records that the topic's settings allow it to remove (M1).
 *
 * Applies to partitions whose log start is above the offset of explicit deletions. Either each removed record had
 * expired by the latest time of the broker's clock, or the remaining log is at least as large as the size limit.
 */
export interface RetentionFacts {
  readonly partition: string
  readonly logStartOffset: number
  /** Offset below which a client requested the deletion. */
  readonly deletedBelow: number
  readonly retentionMs: number
  readonly retentionBytes: number
  /** Latest wall-clock time of the broker so far. */
  readonly wallMsMax: number
  readonly remainingBytes: number
}

export class RetentionKeepsEnough {
  readonly name = "retention keeps what it must"

  constructor(readonly report: (what: string) => void) {}

  /** `timestampOf` contains the timestamps of acknowledged records by offset. */
  check(facts: RetentionFacts, timestampOf: ReadonlyMap<number, number>): void {
    const { partition, logStartOffset, deletedBelow, retentionMs, retentionBytes } = facts
    if (logStartOffset <= deletedBelow) return
    if (retentionBytes >= 0 && facts.remainingBytes >= retentionBytes) return
    const hasExpired = (timestamp: number): boolean => retentionMs >= 0 && facts.wallMsMax - timestamp > retentionMs
    // The records that have exceeded the size can expire before the earlier ones would, if clocks differ. The time of
    // a record that was never acknowledged is not known here.
    let judgedFrom = deletedBelow
    if (retentionBytes >= 0 && retentionMs >= 0)
      for (let offset = deletedBelow; offset < logStartOffset; offset++) {
        const timestamp = timestampOf.get(offset)
        if (timestamp === undefined || hasExpired(timestamp)) judgedFrom = offset
      }
    for (const [offset, timestamp] of timestampOf) {
      if (offset < judgedFrom || offset >= logStartOffset || hasExpired(timestamp)) continue
      this.report(
        `${partition}: the log starts at ${logStartOffset}, but the deleted record at offset ${offset} had not expired`,
      )
      return
    }
  }
}
