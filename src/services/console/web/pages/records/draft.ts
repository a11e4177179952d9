/**
 * Converts between the fields of the form for producing and a record.
 *
 * Invariant: a part of a copy whose fields are unchanged has the stored bytes.
 */
import type { Content, NewRecord, Payload, RecordDetail, SchemaPlace } from "../../../shared/records.js"
import { indented, spacedHex } from "../../../shared/shown-text.js"
import { binaryOfHex, hexOf, utf8Of } from "./text.js"
import { wholeOf } from "./view.js"

export interface Fields {
  readonly form: "text" | "schema" | "hex" | "base64" | "null"
  readonly text: string
  /** Empty: the usual subject of the topic, its latest version, its first message. */
  readonly subject: string
  readonly version: string
  readonly messageName: string
}

export interface PartDraft extends Fields {
  /** It was null until the user typed into it. */
  readonly wasNull?: true | undefined
  readonly original?: {
    readonly fields: Fields
    readonly payload: Payload | null
    /** A text area has only line feeds. */
    readonly hasCrLf: boolean
    readonly isOtherMessage: boolean
  }
}

export interface Draft {
  readonly topic: string
  readonly partition: string
  /** The partition is that of the original, and the user has not entered it. */
  readonly isPartitionCopied?: boolean
  readonly key: PartDraft
  readonly value: PartDraft
  readonly headers: readonly { readonly id: number; readonly name: string; readonly value: PartDraft }[]
}

export const emptyPart: Fields = { form: "text", text: "", subject: "", version: "", messageName: "" }

export const emptyDraft = (topic: string): Draft => ({
  topic,
  partition: "",
  key: { ...emptyPart, form: "null" },
  value: emptyPart,
  headers: [],
})

function partOf(stored: string | null, content: Content | null, place: SchemaPlace | null): PartDraft {
  if (stored === null || content === null) return { ...emptyPart, form: "null" }
  const text =
    content.form === "hex" || (content.schema ?? content.binary) !== undefined ? undefined : utf8Of(atob(stored))
  const fields: Fields = place
    ? {
        ...emptyPart,
        form: "schema",
        text: indented(content.text),
        subject: place.subject,
        version: `${place.version}`,
      }
    : text === undefined
      ? { ...emptyPart, form: "hex", text: spacedHex(hexOf(atob(stored))) }
      : { ...emptyPart, text: text.replace(/\r\n?/g, "\n") }
  const isWord = text !== undefined && !text.includes("\0")
  const payload: Payload = isWord ? { form: "text", text } : { form: "base64", text: stored }
  const hasCrLf = text?.includes("\r\n") === true && !/(?<!\r)\n/.test(text)
  return { ...fields, original: { fields, payload, hasCrLf, isOtherMessage: place?.isOtherMessage ?? false } }
}

/** A copy stays in its partition, because the first producer may have chosen it with another hash. */
export const draftOf = (topic: string, { partition, key, value, headers, stored, schemas }: RecordDetail): Draft => ({
  topic,
  partition: String(partition),
  isPartitionCopied: true,
  key: partOf(stored.key, key, schemas.key),
  value: partOf(stored.value, value, schemas.value),
  headers: headers.map(({ name, value }, id) => ({ id, name, value: partOf(stored.headers[id]!, value, null) })),
})

/** Typing into a part that is null makes it text, and erasing that text makes it null again. */
export function withText(part: PartDraft, text: string): PartDraft {
  if (part.form === "null") return { ...part, text, form: "text", wasNull: true }
  return part.wasNull && text === "" ? { ...withForm(part, "null"), text } : { ...part, text }
}

export const withForm = (part: PartDraft, form: Fields["form"]): PartDraft => ({ ...part, form, wasNull: undefined })

export const isUnchanged = ({ original, ...fields }: PartDraft): boolean =>
  original !== undefined && JSON.stringify(fields) === JSON.stringify(original.fields)

function base64Of({ form, text }: Fields, what: string): string {
  const digits = text.replace(/\s/g, "")
  if (form === "hex" && (digits.length % 2 > 0 || /[^\da-f]/i.test(digits)))
    throw new Error(`${what}: write two hex digits for each byte`)
  try {
    return btoa(form === "hex" ? binaryOfHex(digits) : atob(digits))
  } catch {
    throw new Error(`${what}: it is not base64`)
  }
}

function payloadOf(part: PartDraft, what: string, usualSubject = ""): Payload | null {
  const { form, text, original } = part
  if (original !== undefined && isUnchanged(part)) return original.payload
  if (form === "null") return null
  if (form === "text") return { form, text: original?.hasCrLf ? text.replaceAll("\n", "\r\n") : text }
  if (form !== "schema") return { form: "base64", text: base64Of(part, what) }
  if (original?.isOtherMessage && part.messageName === "")
    throw new Error(`${what}: enter the name of the Protobuf message; the original is not the first one of its schema`)
  const messageName = part.messageName || undefined
  return { form, text, subject: part.subject || usualSubject, version: wholeOf(part.version), messageName }
}

/** Errors: an Error that says which field is invalid. */
export function recordOf({ topic, partition, ...draft }: Draft): NewRecord {
  const key = payloadOf(draft.key, "Key", `${topic}-key`)
  const value = payloadOf(draft.value, "Value", `${topic}-value`)
  // A part that is encoded again has the id before its bytes, and a reader would prefer such a header.
  const outdated = [key?.form === "schema" && "__key_schema_id", value?.form === "schema" && "__value_schema_id"]
  const headers = draft.headers
    .filter(({ name }) => !outdated.includes(name))
    .map(({ name, value }) => ({ name, value: payloadOf(value, `Header ${name}`) }))
  return { topic, partition: wholeOf(partition) ?? null, key, value, headers }
}
