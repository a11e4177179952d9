/** Defines the calls for the settings of topics and brokers. */
import type { Call } from "./calls.js"

export interface SettingsOwner {
  readonly type: "topic" | "broker"
  /** The name of the topic, or the id of the broker. */
  readonly name: string
}

/** `cluster`: set for all brokers. `file`: in the configuration of the broker. */
export type SettingSource = "topic" | "broker" | "cluster" | "file" | "default"

export interface Setting {
  readonly name: string
  /** Null: there is none, or it is secret. */
  readonly value: string | null
  readonly source: SettingSource
  /** The value without a change of this topic or broker. Null: there is none, or it is not known. */
  readonly inherited: string | null
  readonly isSecret: boolean
  readonly isReadOnly: boolean
  readonly isBoolean: boolean
  readonly description: string
}

export interface SettingCalls {
  "settings.list": Call<SettingsOwner, { readonly settings: readonly Setting[]; readonly mayChange: boolean }>
  /** `value` null: the inherited value applies again. */
  "settings.change": Call<SettingsOwner & { readonly setting: string; readonly value: string | null }, null>
}
