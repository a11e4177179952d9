/**
 * Options that several commands share.
 *
 * `--help` loads this file, so it must stay small.
 */
import { defaultBootstrap, defaultRegistry } from "../command/default-addresses.js"
import type { Context } from "./define-command.js"
import { outputForms } from "./forms.js"

/** For commands that connect to a cluster. `connection/connection.ts` evaluates them. */
export const connection = {
  bootstrapServer: text(
    "host:port",
    `Addresses of brokers, separated by commas (or OTTLA_BOOTSTRAP); default: ${defaultBootstrap}`,
  ),
  commandConfig: text("file", "Client properties for TLS and the login, with the names of Kafka or librdkafka"),
  profile: text("name", "Saved addresses and properties (or OTTLA_PROFILE); see ottla profile"),
} as const

/** `connection/registry.ts` evaluates it. */
export const registry = text("url", `Address of the schema registry (or OTTLA_REGISTRY); default: ${defaultRegistry}`)

export const toggle = (brief: string) => ({ kind: "boolean", brief, default: false }) as const

export const output = {
  kind: "enum",
  values: outputForms,
  brief: "Output format",
  default: "table",
} as const

export const dryRun = { kind: "boolean", brief: "Show what would change, and change nothing", default: false } as const
export const yes = { kind: "boolean", brief: "Do not ask for confirmation", default: false } as const

/** For commands that print a list. */
export const listing = { ...connection, output } as const
export const listingAliases = { b: "bootstrapServer", o: "output" } as const

/** A name that the shell can complete from the cluster. */
export const named = (what: "topic" | "group" | "subject", brief: string) =>
  ({
    parse: String,
    brief,
    placeholder: what,
    async proposeCompletions(this: Context, partial: string): Promise<string[]> {
      return (await import("./proposals.js")).proposals(this.io, what, partial)
    },
  }) as const

export const names = (what: "topic" | "group", brief: string) =>
  ({ kind: "array", parameter: named(what, brief), minimum: 1 }) as const

export const oneName = (what: "topic" | "group", brief: string) =>
  ({ kind: "tuple", parameters: [named(what, brief)] }) as const

/** An option with a text value. */
export function text<const Placeholder extends string>(placeholder: Placeholder, brief: string) {
  return { kind: "parsed", parse: String, brief, placeholder, optional: true } as const
}

/** An option that may be given several times. */
export const texts = <const Placeholder extends string>(placeholder: Placeholder, brief: string) =>
  ({ kind: "parsed", parse: String, brief, placeholder, optional: true, variadic: true }) as const

export const parsed = <T, const Placeholder extends string>(
  parse: (text: string) => T,
  placeholder: Placeholder,
  brief: string,
) => ({ kind: "parsed", parse, brief, placeholder, optional: true }) as const
