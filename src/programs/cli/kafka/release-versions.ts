/**
 * Kafka's releases, and the feature levels with which a cluster of each release starts.
 *
 * Both tables match the output of `kafka-storage.sh version-mapping` in Kafka 4.4.
 */
import { OptionError } from "../../command/errors.js"

/**
 * Names of the metadata versions in the order of their levels. The first one has level 7, the lowest supported level
 * with KRaft. Source: MetadataVersion in https://github.com/apache/kafka.
 */
const metadataVersions = [
  ...["3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1"],
  ...["3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0"],
  ...["4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0", "4.4-IV1", "4.4-IV2"],
]
const firstMetadataVersion = 7

/** The levels of each feature, and the first metadata version with each. Before all of them the level is 0. */
const features: Readonly<Record<string, readonly (readonly [level: number, since: string])[]>> = {
  "kraft.version": [[1, "3.9-IV0"]],
  "transaction.version": [[2, "4.0-IV2"]],
  "group.version": [[1, "4.0-IV0"]],
  "eligible.leader.replicas.version": [[1, "4.1-IV0"]],
  "share.version": [
    [1, "4.2-IV0"],
    [2, "4.4-IV0"],
  ],
  "streams.version": [[1, "4.2-IV1"]],
}

/** The release whose levels a new cluster of Ottla has. */
export const ownRelease = "4.3-IV0"

export const metadataVersionText = (level: number): string =>
  metadataVersions[level - firstMetadataVersion] ?? String(level)

/** Undefined: Kafka 4.4 has no metadata version with this name. */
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
    ...Object.entries(features).map(([name, levels]) => ({
      name,
      level: levels.findLast(([, since]) => level >= metadataLevel(since)!)?.[0] ?? 0,
    })),
  ]
}

/** Returns the lines that `version-mapping` prints. */
export const mappingLines = (release: string): string[] =>
  levelsOf(release).map(({ name, level }) => `${name}=${level}${name === "metadata.version" ? ` (${release})` : ""}`)
