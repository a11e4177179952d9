/** Defines what a comparison needs to know about a mirror. Each mode of mirroring provides it. */
import type { Acl } from "../../../client/admin/acls.js"
import type { Admin } from "../../../client/admin/admin.js"
import type { ComparisonRequest } from "../../../client/admin/mirror-gate.js"
import type { NameFilter } from "../../../client/admin/mirror-rules.js"
import type { ListedTopic } from "../../../client/admin/topics.js"
import type { MirrorSettings } from "../../../core/config/mirror-configs.js"
import type { Runs } from "../translated/runs.js"
import type { Findings } from "./findings.js"
import type { LogReader } from "./log-reader.js"

export interface PartitionCopy {
  /** The source's records below it were copied. Infinity: as far as the log here goes. */
  readonly copiedEnd: number
  /** Missing: both clusters have the same offsets. */
  readonly runs?: Pick<Runs, "translate" | "locate">
}

export interface TopicCopy {
  /** "apart": the mirror does not copy it now, but both topics have the same origin. */
  readonly state: "copying" | "apart"
  /** Undefined: it is unknown which records both have. */
  partition(index: number): PartitionCopy | undefined
}

export interface Subject {
  readonly source: Admin
  readonly destination: Admin
  readonly settings: MirrorSettings
  /** Whether the mirror was started for this topic of the source, and not stopped. */
  readonly wants: NameFilter
  nameHere(sourceTopic: string): string
  /** Whether the mirror copies into this topic of the destination now. */
  readonly isCopying: NameFilter
  /** Undefined: the topic here is no copy of the source's. */
  copyOf(source: ListedTopic, here: ListedTopic): TopicCopy | undefined
  /** Resolves when all is committed that `copyOf` has reported. */
  committed?(): Promise<void>
  /** Settings of topics that the promotion applies. */
  readonly appliedLater: readonly string[]
  /** Whether this mode copies such an ACL unchanged. */
  copiesAcl(acl: Acl): boolean
  /** Whether the group's offsets in this topic may be older than a fail-back. */
  isObsolete?(groupId: string, topic: string): boolean
}

export interface Comparing {
  readonly subject: Subject
  readonly request: ComparisonRequest
  readonly isFailBack: boolean
  readonly found: Findings
  readonly source: LogReader
  readonly here: LogReader
}

export interface TopicPair extends TopicCopy {
  readonly source: ListedTopic
  readonly here: ListedTopic
}
