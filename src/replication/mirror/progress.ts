/** Measures how far a mirrored partition is behind its source. */

/** The fields of DescribeMirrors that only a leader knows. -1: unknown. */
export interface MirrorProgress {
  readonly sourceOffset: number
  readonly sourceAgeMs: number
  readonly mirroredOffset: number
  readonly lagRecords: number
  readonly lagMs: number
  readonly problem: string | null
}
