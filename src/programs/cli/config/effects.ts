/** Tells the user which changes of settings have no effect in Ottla, or need a restart. */
import type { ConfigChange, ConfigResource } from "../../../client/index.js"
import { ignoresStoredValue, type Setting } from "../../../core/config/config-entry.js"
import { configEntry } from "../../../core/config/config-tables.js"
import type { Session } from "../../command/session.js"

function remarkOn(setting: Setting | undefined, isRefused: boolean): string | undefined {
  if (setting === undefined || setting.effect === "live" || setting.isDetected) return undefined
  if (setting.effect === "none") return `${setting.name} has no effect in this version of Ottla`
  if (setting.updateMode === "read-only") return `put ${setting.name} into the settings file of the node and restart it`
  if (isRefused) return undefined
  return ignoresStoredValue(setting)
    ? `this change of ${setting.name} has no effect, also after a restart: change the settings file of the node and restart it`
    : `${setting.name} takes effect when the broker is restarted`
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
