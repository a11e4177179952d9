/**
 * Defines the entry of a setting, and the functions with which `settings/` declares one.
 *
 * Defaults are texts, as DescribeConfigs returns them, because a long does not fit into a JavaScript number.
 */
export type ConfigType = "boolean" | "string" | "int" | "short" | "long" | "double" | "list" | "class" | "password"
export type UpdateMode = "read-only" | "per-broker" | "cluster-wide"
/** When Ottla uses a changed value: while it runs, from its next start, or never. */
export type Effect = "live" | "restart" | "none"

/** What is needed to parse a value. */
export interface ConfigEntry {
  readonly name: string
  readonly type: ConfigType
  /** Null: no default. Undefined: the setting is required. */
  readonly default: string | null | undefined
  /** Kafka's text for valid values, such as `[0,...]`, `[compact, delete]`, `[1,...,9] or -1`. */
  readonly valid?: string
  /** For lists. Default: true. */
  readonly emptyAllowed?: boolean
  /** For lists. Default: false. */
  readonly nullAllowed?: boolean
}

export interface Setting<Name extends string = string, E extends Effect = Effect> extends ConfigEntry {
  readonly name: Name
  readonly effect: E
  /** For DescribeConfigs and the manual. */
  readonly text: string
  /** For broker settings: which changes Kafka accepts while it runs. Ottla accepts and stores the same. */
  readonly updateMode: UpdateMode
  /** Replaces a default of Kafka that is missing or does not fit. DescribeConfigs shows it as the default. */
  readonly ottlaDefault?: string
  /** Like `ottlaDefault`, but DescribeConfigs shows Kafka's default. */
  readonly unsetValue?: string
  /** For "restart": a start uses the value that the cluster has stored. Otherwise only the node's own value counts. */
  readonly usesStoredValue?: boolean
  /** For "none": Ottla detects the value itself, so the setting causes no warning. */
  readonly isDetected?: boolean
  /** For topic and group settings: the broker setting with the default. */
  readonly serverDefault?: string
  /**
   * For topics: the broker settings that can have the value, in order of priority, each with the factor for its unit
   * (`log.retention.hours * 3600000`).
   */
  readonly synonyms?: readonly string[]
  /** Listed only if it is set. */
  readonly internal?: boolean
  /** Can only be set while the broker runs. */
  readonly dynamicOnly?: boolean
}

/** Marks a setting without a default that must be given. */
export const required = undefined

export function define(
  name: string,
  type: ConfigType,
  defaultValue: string | null | undefined,
  rest: Partial<Omit<ConfigEntry, "name" | "type" | "default">> = {},
): ConfigEntry {
  return { name, type, default: defaultValue, ...rest }
}

type Details = Pick<Setting, "text"> & Partial<Omit<Setting, "name" | "type" | "default" | "effect">>

const withEffect =
  <E extends Effect>(effect: E, updateMode: UpdateMode) =>
  <Name extends string>(
    name: Name,
    type: ConfigType,
    defaultValue: Setting["default"],
    details: Details,
  ): Setting<Name, E> => ({ name, type, default: defaultValue, effect, updateMode, ...details })

export const live = withEffect("live", "cluster-wide")
export const restart = withEffect("restart", "read-only")
export const none = withEffect("none", "read-only")

/** Whether a change while the cluster runs is accepted, although only the node's own value counts. */
export const ignoresStoredValue = ({ effect, updateMode, usesStoredValue }: Setting): boolean =>
  effect === "restart" && updateMode !== "read-only" && usesStoredValue !== true
