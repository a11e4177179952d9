/**
 * Parses options like Kafka's tools: `--name value`, `--name=value`, and names shortened to an unambiguous beginning.
 *
 * Error messages are Kafka's, because scripts and people know them.
 */
import { ownValue } from "../../../core/base/own-value.js"
import { closestName } from "../../../core/base/closest-name.js"
import { CommandError, exitCodes, OptionError } from "../../command/errors.js"
import { version } from "../../command/version.js"

/**
 * The options of a tool. "flag" has no value, "value" has one, "optional" has one or none, "values" has one each time
 * the option is given, "rest" has all arguments up to the next option.
 */
export type Spec = Readonly<Record<string, "flag" | "value" | "optional" | "values" | "rest">>

/** Options of every tool that connects to a cluster. */
const common: Spec = {
  "bootstrap-server": "value",
  "bootstrap-controller": "value",
  "command-config": "value",
  help: "flag",
  version: "flag",
}

export interface Options {
  has(name: string): boolean
  value(name: string): string | undefined
  values(name: string): readonly string[]
  /** The names of the given options, in their order and with repetitions. */
  readonly order: readonly string[]
  /** Arguments that belong to no option. */
  readonly operands: readonly string[]
}

/** Ends the tool after --help. This is not an error: the message is the help, and the exit code is 0. */
export class HelpAsked extends CommandError {
  override name = "HelpAsked"
  constructor(spec: Spec) {
    const lines = Object.entries(spec).map(([name, kind]) => `--${name}${valueNames[kind]}`)
    super(["Options:", ...lines.sort().map((line) => `  ${line}`)].join("\n"), exitCodes.ok)
  }
}

const valueNames = {
  flag: "",
  value: " <value>",
  optional: " [value]",
  values: " <value> ...",
  rest: " <value> <value> ...",
}

/** Ends the tool after --version, like HelpAsked. */
export class VersionAsked extends CommandError {
  override name = "VersionAsked"
  constructor() {
    super(`${kafkaVersion} (Ottla ${version})`, exitCodes.ok)
  }
}

/** The Kafka version whose tools these tools match. */
const kafkaVersion = "4.4"

/** `short`: further names of options, such as `c` for `config`. Errors: OptionError; HelpAsked, VersionAsked. */
export function readOptions(own: Spec, args: readonly string[], short: Readonly<Record<string, string>> = {}): Options {
  const spec = { ...common, ...own }
  if (args.includes("--help") || (args.includes("-h") && short.h === undefined)) throw new HelpAsked(spec)
  if (args.includes("--version")) throw new VersionAsked()
  const found = new Map<string, string[]>()
  const order: string[] = []
  const operands: string[] = []
  for (let at = 0; at < args.length; at++) {
    const match = /^--?([A-Za-z][A-Za-z0-9.-]*)(?:=([\s\S]*))?$/.exec(args[at]!)
    if (match === null) {
      operands.push(args[at]!)
      continue
    }
    const name = nameOf(spec, ownValue(short, match[1]!) ?? match[1]!)
    const list = found.get(name) ?? []
    found.set(name, list)
    order.push(name)
    const kind = spec[name]!
    if (kind === "flag") continue
    if (match[2] !== undefined) list.push(match[2])
    else if (kind === "rest") while (at + 1 < args.length && !/^--[A-Za-z]/.test(args[at + 1]!)) list.push(args[++at]!)
    else if (kind === "optional") {
      if (at + 1 < args.length && !/^--?[A-Za-z]/.test(args[at + 1]!)) list.push(args[++at]!)
    } else {
      const value = args[++at]
      if (value === undefined || /^--[A-Za-z]/.test(value)) throw new OptionError(`Option ${name} requires an argument`)
      list.push(value)
    }
  }
  return {
    has: (name) => found.has(name),
    value: (name) => found.get(name)?.at(-1),
    values: (name) => found.get(name) ?? [],
    order,
    operands,
  }
}

function nameOf(spec: Spec, given: string): string {
  if (Object.hasOwn(spec, given)) return given
  const meant = Object.keys(spec).filter((name) => name.startsWith(given))
  if (meant.length !== 1) {
    const near = closestName(given, Object.keys(spec))
    throw new OptionError(`${given} is not a recognized option${near === undefined ? "" : `; did you mean --${near}?`}`)
  }
  return meant[0]!
}

/** Errors: OptionError. */
export function required(options: Options, name: string): string {
  const value = options.value(name)
  if (value === undefined) throw new OptionError(`Missing required argument "[${name}]"`)
  return value
}

/** Returns the option's value as a whole number. Errors: OptionError. */
export function numberOf(options: Options, name: string): number | undefined {
  const text = options.value(name)
  if (text === undefined) return undefined
  if (!/^-?\d{1,15}$/.test(text)) throw new OptionError(`Cannot parse argument '${text}' of option ${name}`)
  return Number(text)
}

/** Parses the values of these options, each of the form `name=value`. Errors: OptionError. */
export function propertiesOf(options: Options, ...names: readonly string[]): Map<string, string> {
  const properties = new Map<string, string>()
  for (const text of names.flatMap((name) => options.values(name))) {
    const at = text.indexOf("=")
    if (at <= 0) throw new OptionError(`Invalid property '${text}': write it as name=value`)
    properties.set(text.slice(0, at), text.slice(at + 1))
  }
  return properties
}

/**
 * Returns a filter for topic names. `pattern`: regular expressions separated by commas, such as `a`, `a,b` or `a.*`.
 * Errors: OptionError.
 */
export function matcher(pattern: string): (name: string) => boolean {
  try {
    const expression = new RegExp(`^(?:${pattern.trim().replaceAll(",", "|").replaceAll(/["']/g, "")})$`)
    return (name) => expression.test(name)
  } catch {
    throw new OptionError(`${pattern} is not a valid regular expression`)
  }
}
