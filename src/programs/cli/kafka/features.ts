/** `kafka-features.sh`: shows and changes the levels of features. */
import type { Admin } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { askVersions } from "./ask-versions.js"
import { type Options, readOptions } from "./options.js"
import {
  type FeatureLevel,
  ownRelease,
  levelsOf,
  mappingLines,
  metadataLevel,
  metadataVersionText,
} from "./release-versions.js"
import { exceptionText, print, withCluster } from "./tool.js"

const spec = {
  feature: "values",
  "dry-run": "flag",
  unsafe: "flag",
  metadata: "value",
  "release-version": "value",
} as const
const actions = ["describe", "upgrade", "downgrade", "disable"] as const
type Change = Exclude<(typeof actions)[number], "describe">

const levelText = (name: string, level: number): string =>
  name === "metadata.version" ? metadataVersionText(level) : String(level)

function levelOf(name: string, text: string): number {
  const level = name === "metadata.version" ? metadataLevel(text) : undefined
  if (level !== undefined) return level
  if (!/^\d{1,5}$/.test(text)) throw new OptionError(`Can't parse feature=level string ${name}=${text}`)
  return Number(text)
}

export async function features(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const [action = ""] = options.operands
  if (action === "version-mapping") {
    for (const line of mappingLines(options.value("release-version") ?? ownRelease)) print(io, line)
    return exitCodes.ok
  }
  const chosen = actions.find((each) => each === action)
  if (chosen === undefined)
    throw new OptionError(`usage: kafka-features {${[...actions, "version-mapping"].join(",")}} ...`)
  return withCluster(io, options, (session) =>
    chosen === "describe" ? describe(session) : change(session, options, chosen),
  )
}

async function describe({ admin, io }: Session): Promise<undefined> {
  const [described, epoch] = await Promise.all([admin.describeFeatures(), finalizedEpoch(admin)])
  for (const { name, minVersion, maxVersion, level } of described.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const cells = [
      `Feature: ${name}`.padEnd(51),
      `SupportedMinVersion: ${levelText(name, minVersion)}`.padEnd(38),
      `SupportedMaxVersion: ${levelText(name, maxVersion)}`.padEnd(38),
      `FinalizedVersionLevel: ${levelText(name, level)}`.padEnd(40),
      `Epoch: ${epoch}`,
    ]
    print(io, cells.join(""))
  }
  return undefined
}

/** Returns the metadata offset of the reported feature levels. Only the ApiVersions response contains it. */
async function finalizedEpoch(admin: Admin): Promise<number> {
  const { brokers } = await admin.describeCluster()
  try {
    return (await Promise.any(brokers.map((broker) => askVersions(admin, broker)))).finalizedFeaturesEpoch
  } catch (error) {
    throw error instanceof AggregateError ? error.errors[0] : error
  }
}

async function change({ admin, io }: Session, options: Options, action: Change): Promise<number | undefined> {
  const updates = wantedLevels(options, action)
  const isDry = options.has("dry-run")
  const results = await admin.updateFeatures(updates, { validateOnly: isDry })
  for (const [index, { error }] of results.entries()) {
    const { name, level } = updates[index]!
    const to = action === "disable" ? "" : ` to ${level}`
    if (error === undefined) print(io, `${name} ${isDry ? "can be" : "was"} ${action}d${to}.`)
    else print(io, `${isDry ? "Can" : "Could"} not ${action} ${name}${to}. ${exceptionText(error)}`)
  }
  const failed = results.filter(({ error }) => error !== undefined).length
  if (failed === 0) return undefined
  io.stderr.write(`${failed} out of ${results.length} operation(s) failed.\n`)
  return exitCodes.failed
}

/** Returns the requested level of each feature, sorted by name like the output of Kafka's tool. Errors: OptionError. */
function wantedLevels(options: Options, action: Change) {
  const type = action === "upgrade" ? "upgrade" : options.has("unsafe") ? "unsafe-downgrade" : "safe-downgrade"
  const [metadata, release] = [options.value("metadata"), options.value("release-version")]
  const texts = options.values("feature")
  if (release !== undefined && (texts.length > 0 || metadata !== undefined))
    throw new OptionError("Can not specify `release-version` with other feature flags.")
  const wanted: FeatureLevel[] = release === undefined ? [] : levelsOf(release)
  if (metadata !== undefined) wanted.push({ name: "metadata.version", level: levelOf("metadata.version", metadata) })
  for (const text of texts) {
    const at = text.indexOf("=")
    if (action === "disable") wanted.push({ name: text, level: 0 })
    else if (at <= 0) throw new OptionError(`Can't parse feature=level string ${text}: equals sign not found.`)
    else wanted.push({ name: text.slice(0, at), level: levelOf(text.slice(0, at), text.slice(at + 1)) })
  }
  if (wanted.length === 0)
    throw new OptionError(
      `You must specify at least one feature to ${action}: --feature, --metadata or --release-version`,
    )
  return wanted.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map((each) => ({ ...each, type }) as const)
}
