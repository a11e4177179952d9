/** Copies the settings of mirrored topics. `client/admin/mirror-rules.ts` decides which ones. */
import { configProblem } from "../../../broker/requests/config-view.js"
import type { ConfigChange } from "../../../client/admin/configs.js"
import {
  matching,
  ownedSettings,
  patternsOf,
  settingChanges,
  settingsOfTiering,
  tieringChanges,
} from "../../../client/admin/mirror-rules.js"
import type { ClientError } from "../../../client/errors.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { configOverrides, resourceTypes } from "../../../broker/metadata/image.js"
import { settingsReadKey } from "../../../broker/metadata/mirrors.js"
import { alterAll } from "../setting-changes.js"
import { sourceSettings } from "../source-settings.js"
import {
  activeTopics,
  change,
  isAtSource,
  isPaused,
  type LinkRun,
  readSourceTopics,
  remember,
  remembered,
} from "./link-run.js"

/** The time of a read is stored at most this often. */
const confirmationPauseMs = 15_000

type Wanted =
  | {
      readonly changes: Record<string, string | null>
      readonly tiering: readonly ConfigChange[]
      readonly error?: undefined
    }
  | { readonly error: ClientError }

/** Returns how the settings of these topics must change here. Values that Ottla refuses are left out. */
export async function wantedSettings(run: LinkRun, topics: readonly string[]): Promise<Map<string, Wanted>> {
  const isExcluded = matching(patternsOf(mirrorText(run.settings, "mirror.topic.properties.exclude")))
  const owned = ownedSettings(isExcluded)
  const asked = [...owned, ...settingsOfTiering.filter((name) => !isExcluded(name))]
  const wanted = new Map<string, Wanted>()
  for (const found of await sourceSettings(run.source.admin, topics, asked)) {
    if (found.error !== undefined) {
      wanted.set(found.name, found)
      continue
    }
    const { values } = found
    const accepted = owned.filter((name) => {
      const problem = values[name] === undefined ? undefined : configProblem(resourceTypes.topic, name, values[name])
      if (problem !== undefined) run.skip("setting", `${name} of ${found.name}`, problem)
      return problem === undefined
    })
    const current = configOverrides(run.image(), resourceTypes.topic, found.name)
    const changes = settingChanges(values, current, accepted)
    wanted.set(found.name, {
      changes: Object.fromEntries(changes.map(({ name, value = null }) => [name, value])),
      tiering: tieringChanges(values, current),
    })
  }
  return wanted
}

export async function copySettings(run: LinkRun): Promise<void> {
  const active = activeTopics(run.image(), run.name)
  const candidates = active.filter((topic) => !isPaused(topic))
  if (candidates.length === 0) return
  const readMs = Math.floor(run.env.clock.wallMs())
  const names = candidates.map(({ name }) => name)
  const wanted = await wantedSettings(run, names)
  // Afterwards, because the settings may be those of a new topic with the same name.
  const source = await readSourceTopics(run, names)
  const present = candidates
    .filter((topic) => isAtSource(topic, source))
    .map(({ name }) => ({ name, ...wanted.get(name)! }))
  const topics = present.flatMap((each) =>
    each.error === undefined && Object.keys(each.changes).length > 0
      ? [{ name: each.name, settings: each.changes }]
      : [],
  )
  const results = await change(run, "updateTopics", topics)
  const tiered = present.flatMap((each) =>
    each.error === undefined ? [{ type: "topic" as const, name: each.name, changes: each.tiering }] : [],
  )
  for (const { name, error } of await alterAll(run.destination.admin, tiered))
    run.skip("setting", `remote.storage.enable of ${name}`, error.message)
  const failed = [...present, ...results].filter(({ error }) => error !== undefined)
  const copied = new Set(present.map(({ name }) => name))
  for (const { name } of failed) copied.delete(name)
  const leftOut = active.map(({ name }) => name).filter((name) => !copied.has(name))
  await noteRead(run, readMs, leftOut)
  if (failed.length > 0) throw failed[0]!.error
}

/** Stores what `ConfirmedSettings` reads. The time is last, because it counts for each topic without a mark. */
async function noteRead(run: LinkRun, readMs: number, leftOut: readonly string[]): Promise<void> {
  const stored = remembered(run)
  const marks = new Set(leftOut.map((topic) => settingsReadKey + topic))
  const isObsolete = (key: string): boolean =>
    key.startsWith(settingsReadKey) && key !== settingsReadKey && !marks.has(key)
  const isRecent = Math.abs(readMs - Number(stored.get(settingsReadKey))) < confirmationPauseMs
  await remember(run, [
    ...[...marks].flatMap((key) => (stored.has(key) ? [] : [[key, "false"] as const])),
    ...[...stored.keys()].filter(isObsolete).map((key) => [key, null] as const),
    ...(isRecent ? [] : [[settingsReadKey, String(readMs)] as const]),
  ])
}
