/** Tells the user what mirrors and tiered storage make of a change to a topic. */
import { knownTexts } from "../../../core/protocol/known-texts.js"
import { matching, ownedSettings, patternsOf } from "../../../client/admin/mirror-rules.js"
import type { ClientError, ConfigChange, ConfigEntry } from "../../../client/index.js"
import { confirm } from "../confirm.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"

const settingOf = (configs: readonly ConfigEntry[], name: string): string | undefined =>
  configs.find((entry) => entry.name === name)?.value ?? undefined

/** Errors: as `confirm`. */
export const confirmTieringOff = (io: Io, topic: string, yes: boolean): Promise<void> =>
  confirm(io, `Delete the records of ${topic} that are only in the object store?`, yes)

/** Kafka's text of this refusal does not name the setting. */
export function sayHowToTier(errors: readonly (ClientError | undefined)[], say: Session["say"]): void {
  if (errors.some((error) => error?.message.includes(knownTexts.tieringIsOff)))
    say("start the brokers with remote.log.storage.system.enable=true and a store; see docs/operate/tiered-storage.md")
}

/** Names the changes that the exact mirror of a topic undoes. */
export async function sayOverwritten(
  { admin, say }: Pick<Session, "admin" | "say">,
  before: readonly ConfigEntry[],
  changes: readonly ConfigChange[],
): Promise<void> {
  const mirror = settingOf(before, "mirror.name")
  if (mirror === undefined) return
  const exclude = "mirror.topic.properties.exclude"
  // The user may lack the right to describe mirrors.
  const described = await admin.mirrors.describe(mirror).catch(() => undefined)
  const owned = ownedSettings(matching(patternsOf(described?.settings[exclude])))
  const names = changes.map(({ name }) => name).filter((name) => owned.includes(name))
  if (names.length > 0)
    say(`the mirror ${mirror} overwrites ${names.join(", ")}. To keep a value, add its name to the mirror's ${exclude}`)
}

/** Returns the exact mirror of each of these topics that one copies. */
export async function mirrorsOfTopics(admin: Session["admin"], names: readonly string[]): Promise<Map<string, string>> {
  const described = await admin.describeConfigs(names.map((name) => ({ type: "topic", name, keys: ["mirror.name"] })))
  return new Map(
    described.flatMap((each, at) => {
      const mirror = each.error === undefined ? settingOf(each.configs, "mirror.name") : undefined
      return mirror === undefined ? [] : [[names[at]!, mirror] as const]
    }),
  )
}
