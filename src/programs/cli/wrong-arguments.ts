/**
 * Error messages for unknown commands and options.
 *
 * They suggest the closest name, or the one that corresponds to an option of Kafka's tools, kcat or rpk. They also name
 * the command that prints the help.
 */
import { ownValue } from "../../core/base/own-value.js"
import {
  type ApplicationText,
  type ArgumentParseError,
  ArgumentScannerError,
  type FlagNotFoundError,
  formatMessageForArgumentScannerError,
  text_en,
  type UnsatisfiedFlagError,
  type UnsatisfiedPositionalError,
} from "@stricli/core"
import { CommandError } from "../command/errors.js"
import { kebab } from "../command/text.js"

/** Names in other tools, with the option here or another hint. */
const calledElsewhere: Readonly<Record<string, string>> = {
  "add-config": "--config",
  "all-topics": "without --topic, all topics are used",
  alter: "use the command ottla topic alter",
  bootstrap: "--bootstrap-server",
  broker: "--bootstrap-server",
  "broker-list": "--bootstrap-server",
  brokers: "--bootstrap-server",
  "by-duration": "--to @1h",
  create: "use the command ottla topic create",
  delete: "use the command ottla topic delete",
  "delete-config": "--unset",
  describe: "use the command ottla topic describe",
  force: "--yes",
  "from-beginning": "--offset earliest",
  group: "write the group without an option",
  json: "--output json",
  list: "use the command ottla topic list",
  max: "--count",
  "max-messages": "--count",
  num: "--count",
  password: "a login is in --command-config, and ottla user reads a new password from standard input",
  "replication-factor": "--replicas",
  "to-datetime": "--to @2026-01-31T10:00:00Z",
  "to-earliest": "--to earliest",
  "to-latest": "--to latest",
  "to-offset": "--to 47",
  topic: "write the topic without an option",
}

const sentence = (text: string): string => (/[.?]$/.test(text) ? text : `${text}.`)

const meant = (names: readonly string[]): string => (names.length === 0 ? "" : `; did you mean ${names.join(" or ")}?`)

function unknownFlag({ input, corrections }: FlagNotFoundError, { path, words, flags }: CalledCommand): string {
  if (input === "json" && !flags.includes("output"))
    return "there is no option --json; this command prints no data as JSON"
  if (input === "port" && path === "ottla server start") {
    const port = /--port[= ](\d+)/.exec(words.join(" "))?.[1] ?? "9192"
    return `there is no option --port; use --set listeners=PLAINTEXT://127.0.0.1:${port}`
  }
  const elsewhere = ownValue(calledElsewhere, kebab(input))
  const names = elsewhere === undefined ? corrections.map((name) => `--${kebab(name)}`) : [elsewhere]
  const hint = elsewhere?.startsWith("--") === false ? `; ${elsewhere}.` : meant(names)
  return `there is no option --${kebab(input)}${hint}`
}

/** `description` of the command contains an example, which may show a value of the option. */
function missingValue({ externalFlagName }: UnsatisfiedFlagError, { words, description }: CalledCommand): string {
  const flag = `--${kebab(externalFlagName)}`
  const example = new RegExp(`${flag} ('[^']*'|\\S*[^\\s.,;:)])`).exec(description)?.[0]
  const problem = words.includes(flag) ? `${flag} has no value` : `${flag} is missing`
  return example === undefined ? problem : `${problem}; write for example ${example}`
}

const missingArgument = ({ placeholder, limit }: UnsatisfiedPositionalError): string =>
  limit === undefined || limit[1] === 0
    ? `the argument <${placeholder}> is missing`
    : `the argument <${placeholder}> must be given at least ${limit[0]} times`

/** Our own errors contain the text and the expected format. */
const unreadable = (error: ArgumentParseError): string =>
  error.exception instanceof CommandError ? error.exception.message : error.message

export interface CalledCommand {
  /** Such as "ottla topic list". */
  readonly path: string
  /** The full description in its help. */
  readonly description: string
  /** The names of its options. */
  readonly flags: readonly string[]
  /** All arguments of the process. */
  readonly words: readonly string[]
}

export const wrongArguments = (called: CalledCommand): ApplicationText => ({
  ...text_en,
  // Only a defect of the command has a stack trace.
  exceptionWhileRunningCommand(error, isColored) {
    if (error instanceof CommandError) return `ottla: ${error.message}`
    return text_en.exceptionWhileRunningCommand.call(this, error, isColored)
  },
  noCommandRegisteredForInput: ({ input, corrections }) =>
    `ottla: ${sentence(`there is no command ${input}${meant(corrections.map((name) => name.replaceAll("`", "")))}`)} See ${called.path} --help`,
  exceptionWhileParsingArguments(error, isColored) {
    if (!(error instanceof ArgumentScannerError))
      return text_en.exceptionWhileParsingArguments.call(this, error, isColored)
    const message = formatMessageForArgumentScannerError(error, {
      FlagNotFoundError: (each) => unknownFlag(each, called),
      UnsatisfiedFlagError: (each) => missingValue(each, called),
      UnsatisfiedPositionalError: missingArgument,
      ArgumentParseError: unreadable,
    })
    return `ottla: ${sentence(message)} See ${called.path} --help`
  },
})
