/** Writes the `ottla` and `curl` commands that read or produce one record. */
import type { NewRecord, Payload, RecordDetail } from "../../../shared/records.js"
import { commandLine, type Words } from "../../../shared/shell.js"
import { useAccess } from "../../kit/access.js"
import { useOttla } from "../../kit/command.js"

/** Also the default of `ottla gateway`. */
const defaultApi = "http://127.0.0.1:8082"

export interface Commands {
  /** Undefined: `ottla` has no flags for such a record. */
  readonly ottla: string | undefined
  readonly curl: string
}

/** `printf` is a part of the shell, so the limit for the size of arguments does not apply. */
const printed = (text: string): string => commandLine(["printf", "%s", text])

/** A shell cannot put the character 0 into a word. */
const isWord = (text: string): boolean => !text.includes("\0")
const isFlagValue = (text: string): boolean =>
  isWord(text) && !(text.startsWith("-") && /[\n\r\u2028\u2029]/.test(text))
const flag = (name: string, value: string): Words => (value.startsWith("-") ? [`${name}=${value}`] : [name, value])

function inputOf(value: Payload | null): string | undefined {
  if (value?.form === "base64") return `${printed(value.text)} | base64 -d`
  return isWord(value?.text ?? "") ? printed(value?.text ?? "") : undefined
}

function produceFlags({ key, value, headers, partition }: NewRecord): Words | undefined {
  const hasKeyFlag =
    key === null ||
    (isFlagValue(key.text) && (key.form === "schema" ? !key.version && !key.messageName : key.form === "text"))
  const hasHeaderFlags = headers.every(
    ({ name, value }) => value?.form === "text" && /^[^=]+$/.test(name) && isFlagValue(name + value.text),
  )
  if (!hasKeyFlag || !hasHeaderFlags) return undefined
  return [
    ["--file", "/dev/stdin", value === null && "--null", partition !== null && ["-p", partition]],
    key && flag("--key", key.text),
    key?.form === "schema" && ["--key-schema", flag("--key-subject", key.subject)],
    headers.map((header) => flag("--header", `${header.name}=${header.value!.text}`)),
    value?.form === "schema" && [
      ["--schema", flag("--subject", value.subject)],
      value.version !== undefined && ["--schema-version", value.version],
      value.messageName !== undefined && flag("--message-name", value.messageName),
    ],
  ]
}

const memberNames = {
  key: { text: "key", base64: "keyBase64", json: "keyJson", schema: "keySchema" },
  value: { text: "valueText", base64: "value", json: "valueJson", schema: "schema" },
}

/** JSON is inserted as text, so that its numbers stay exact. */
function membersOf(payload: Payload | null, names: (typeof memberNames)["key"]): string[] {
  if (payload === null) return []
  if (payload.form !== "schema") return [`"${names[payload.form]}":${JSON.stringify(payload.text)}`]
  const { text, subject, version, messageName } = payload
  const schema = JSON.stringify({ subject, version, messageName })
  return [`"${names.json}":${text.replace(/\s*\n\s*/g, "")}`, `"${names.schema}":${schema}`]
}

function bodyOf({ key, value, headers, partition }: NewRecord): string {
  const list = headers.map(({ name, value }) =>
    value?.form === "base64" ? { name, valueBase64: value.text } : { name, value: value?.text ?? null },
  )
  return `{${[
    ...membersOf(key, memberNames.key),
    ...(value === null ? ['"value":null'] : membersOf(value, memberNames.value)),
    ...(list.length > 0 ? [`"headers":${JSON.stringify(list)}`] : []),
    ...(partition === null ? [] : [`"partition":${partition}`]),
  ].join(",")}}`
}

export function useRecordCommands() {
  const { hasHttpApi, user } = useAccess()
  const ottla = useOttla()
  const api = hasHttpApi ? location.origin + location.pathname.replace(/\/[^/]*$/, "") : defaultApi
  const login =
    user !== null && user !== "console" && (user === "token" ? ["--oauth2-bearer", "TOKEN"] : ["--user", user])
  const schemaFlags = ["--logical-types", api !== defaultApi && ["--registry", api]]
  return {
    reading(topic: string, { partition, offset, key, value }: RecordDetail): Commands {
      const [hasKeySchema, hasSchema] = [key?.schema !== undefined, value?.schema !== undefined]
      const schemas = [
        hasSchema && "--schema",
        hasKeySchema && "--key-schema",
        (hasSchema || hasKeySchema) && schemaFlags,
      ]
      const forms = `value=${hasSchema ? "schema" : "json"}${hasKeySchema ? "&key=schema" : ""}`
      const types = hasSchema || hasKeySchema ? "&logical_types=true" : ""
      const url = `${api}/topics/${topic}/partitions/${partition}/records?offset=${offset}&limit=1&${forms}${types}`
      return {
        ottla: ottla(["consume"], [topic], ["-p", partition, "-o", offset, "-n", 1, "-e", "-f", "json", schemas]),
        curl: commandLine(["curl", login, url]),
      }
    },
    producing(record: NewRecord): Commands {
      const { topic, key, value } = record
      const [input, flags] = [inputOf(value), produceFlags(record)]
      const hasSchema = key?.form === "schema" || value?.form === "schema"
      const url = `${api}/topics/${topic}/messages${hasSchema ? "?logical_types=true" : ""}`
      const post = ["-H", "Content-Type: application/json", "--data-binary", "@-"]
      return {
        ottla: input && flags && `${input} | ${ottla(["produce"], [topic], [flags, hasSchema && schemaFlags])}`,
        curl: `${printed(bodyOf(record))} | ${commandLine(["curl", login, url, post])}`,
      }
    },
  }
}
