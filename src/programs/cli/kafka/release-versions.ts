/**
 * Kafka's releases, and the feature levels with which a cluster of each release starts.
 *
 * Both tables match the output of `kafka-storage.sh version-mapping` in Kafka 4.3.
 */
import { OptionError } from "../../command/errors.js"

/**
 * Names of the metadata versions in the order of their levels. The first one has level 7, the lowest supported level
 * with KRaft. Source: MetadataVersion in https://github.com/apache/kafka.
 */
const metadataVersions = [
  ...["3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1"],
  ...["3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0"],
  ...["4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0"],
]
const firstMetadataVersion = 7

/** The level of each feature, and the first metadata version with this level. Before that version the level is 0. */
const features = [
  { name: "kraft.version", level: 1, since: "3.9-IV0" },
  { name: "transaction.version", level: 2, since: "4.0-IV2" },
  { name: "group.version", level: 1, since: "4.0-IV0" },
  { name: "eligible.leader.replicas.version", level: 1, since: "4.1-IV0" },
  { name: "share.version", level: 1, since: "4.2-IV0" },
  { name: "streams.version", level: 1, since: "4.2-IV1" },
] as const

export const latestRelease = metadataVersions.at(-1)!

export const metadataVersionText = (level: number): string =>
  metadataVersions[level - firstMetadataVersion] ?? String(level)

/** Undefined: Kafka 4.3 has no metadata version with this name. */
export function metadataLevel(version: string): number | undefined {
  const index = metadataVersions.indexOf(version)
  return index < 0 ? undefined : index + firstMetadataVersion
}

export interface FeatureLevel {
  readonly name: string
  readonly level: number
}

/**
 * `release`: a metadata version such as 4.3-IV0, or a release such as 4.3 or 4.3.1, which stands for its last metadata
 * version. Errors: OptionError.
 */
export function levelsOf(release: string): FeatureLevel[] {
  const short = /^(\d+\.\d+)(\.\d+)?$/.exec(release)?.[1]
  const version = short === undefined ? release : metadataVersions.findLast((each) => each.startsWith(`${short}-`))
  const level = metadataLevel(version ?? "")
  if (level === undefined)
    throw new OptionError(
      `Unknown metadata.version '${release}'. Supported metadata.version are: ${metadataVersions.join(", ")}`,
    )
  return [
    { name: "metadata.version", level },
    ...features.map(({ name, level: own, since }) => ({ name, level: level >= metadataLevel(since)! ? own : 0 })),
  ]
}

/** Returns the lines that `version-mapping` prints. */
export const mappingLines = (release: string): string[] =>
  levelsOf(release).map(({ name, level }) => `${name}=${level}${name === "metadata.version" ? ` (${release})` : ""}`)
