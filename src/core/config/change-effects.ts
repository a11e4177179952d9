/** Says what a change of a setting does while Ottla runs, for the commands and the console. */
import { ignoresStoredValue, type Setting } from "./config-entry.js"
import { isKeySetting } from "./config-tables.js"

export interface ChangeEffect {
  /** `refused`: the broker does not store the value. `ignored`: it stores the value, and never uses it. */
  readonly kind: "refused" | "ignored" | "restart"
  readonly text: string
}

/** Undefined: the change takes effect at once. */
export function changeEffectOf(setting: Setting | undefined): ChangeEffect | undefined {
  if (setting === undefined) return undefined
  const { name, effect, updateMode } = setting
  if (isKeySetting(name))
    return {
      kind: "refused",
      text: `a running broker changes ${name} only for a listener, as listener.name.NAME.${name}`,
    }
  if (effect === "live" || setting.isDetected) return undefined
  if (effect === "none") return { kind: "ignored", text: `${name} has no effect in this version of Ottla` }
  if (updateMode === "read-only")
    return { kind: "refused", text: `put ${name} into the settings file of the node and restart it` }
  if (!ignoresStoredValue(setting))
    return { kind: "restart", text: `${name} takes effect when the broker is restarted` }
  return {
    kind: "ignored",
    text: `this change of ${name} has no effect, also after a restart: change the settings file of the node and restart it`,
  }
}
