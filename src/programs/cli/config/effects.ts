/** Tells the user which changes of settings have no effect in Ottla, or need a restart. */
import type { ConfigChange, ConfigResource } from "../../../client/index.js"
import { changeEffectOf } from "../../../core/config/change-effects.js"
import type { Setting } from "../../../core/config/config-entry.js"
import { configEntry } from "../../../core/config/config-tables.js"
import type { Session } from "../../command/session.js"

function remarkOn(setting: Setting | undefined, isRefused: boolean): string | undefined {
  const effect = changeEffectOf(setting)
  // The broker has refused the value, not the setting.
  const isAboutValue = isRefused && effect?.kind !== "refused" && setting?.effect !== "none"
  return isAboutValue ? undefined : effect?.text
}

export async function sayEffects(
  { admin, say }: Pick<Session, "admin" | "say">,
  type: ConfigResource["type"],
  changes: readonly Pick<ConfigChange, "name">[],
  isRefused = false,
): Promise<void> {
  if (type === "broker-logger") return
  const remarks = changes.flatMap(({ name }) => remarkOn(configEntry(type, name), isRefused) ?? [])
  if (remarks.length === 0) return
  // A failure of this request must not fail the command.
  const capabilities = await admin.capabilities().catch(() => undefined)
  if (capabilities?.isOttla) for (const remark of remarks) say(remark)
}
