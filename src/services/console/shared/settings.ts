/** Defines the calls for the settings of topics and brokers. */
import type { Call, Preview, Previewed } from "./calls.js"

export interface SettingsOwner {
  readonly type: "topic" | "broker"
  /** The name of the topic, or the id of the broker. In a change, "" means all brokers. */
  readonly name: string
}

/** `cluster`: set for all brokers. `file`: in the configuration of the broker. */
export type SettingSource = "topic" | "broker" | "cluster" | "file" | "default"

export type SettingScope = Exclude<SettingSource, "file" | "default">

export interface Setting {
  readonly name: string
  /** Null: there is none, or it is secret. */
  readonly value: string | null
  readonly source: SettingSource
  /** The value after a reset. Null: there is none, or it is not known. */
  readonly inherited: string | null
  readonly isSecret: boolean
  /** Why a change is not offered: the broker would refuse or ignore it. */
  readonly readOnlyBecause: string | null
  /** Where a value can be set. The first is the usual place. */
  readonly scopes: readonly SettingScope[]
  /** Where the value is stored that a reset removes. */
  readonly stored: SettingScope | null
  /** That value is not the one that applies. */
  readonly isStoredIgnored: boolean
  readonly isBoolean: boolean
  readonly description: string
}

/** `value` null: the inherited value applies again. */
export type SettingChange = SettingsOwner & { readonly setting: string; readonly value: string | null }

/** The values that apply in the topic, or in one broker. Null: there is none, or it is secret or not known. */
export interface ChangedValue {
  readonly owner: string
  readonly before: string | null
  readonly after: string | null
  /** The broker has its own value, so that of all brokers does not apply. */
  readonly isOverridden: boolean
}

export interface SettingPreview
  extends Preview<{
    readonly topicId: string | null
    readonly values: readonly ChangedValue[]
    /** `later`: less is kept, but no stored record expires now. */
    readonly loss: "none" | "later" | "now"
    /** As `AnnouncedLoss` of the admin client. */
    readonly announced: { readonly atMs: number; readonly recordsMax: number | null }
  }> {
  /** Sentences about the records that are lost. */
  readonly losses: readonly string[]
  /** When the change takes effect, if not at once. */
  readonly delay: string | null
}

export type SettingCalls = Previewed<"settings.change", SettingChange, SettingPreview> & {
  "settings.list": Call<SettingsOwner, { readonly settings: readonly Setting[]; readonly mayChange: boolean }>
}
