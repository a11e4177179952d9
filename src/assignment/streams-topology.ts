/** Declares the topics of a stream application, as a member of a streams group sends them (KIP-1071). */

export interface InternalTopic {
  readonly name: string
  /** 0: derived from the topics that feed it. Changelogs always have 0. */
  readonly partitions: number
  /** 0: the default of the broker. */
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

/** A part of a topology that runs as one task per partition of its largest source topic. */
export interface SubtopologyTopics {
  /** "0", "1", ... */
  readonly id: string
  /** Without repartition topics. */
  readonly sourceTopics: readonly string[]
  readonly repartitionSourceTopics: readonly InternalTopic[]
  readonly repartitionSinkTopics: readonly string[]
  readonly changelogTopics: readonly InternalTopic[]
  /** Source topics of both kinds that must have the same number of partitions. */
  readonly copartitionGroups: readonly (readonly string[])[]
}
