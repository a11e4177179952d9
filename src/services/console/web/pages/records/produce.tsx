/** The form that produces a new record, or a changed copy of a stored one. */
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks"
import type { NewRecord, Produced, RecordDetail } from "../../../shared/records.js"
import { ActionForm, type Outcome } from "../../kit/action.js"
import { type CallError, call, failureOf, useCall } from "../../kit/api.js"
import { CopyButton } from "../../kit/command.js"
import { Select, TextArea, TextField } from "../../kit/fields.js"
import { useKept } from "../../kit/kept.js"
import { Note } from "../../kit/layout.js"
import { useRecordCommands } from "./commands.js"
import {
  type Draft,
  draftOf,
  emptyDraft,
  emptyPart,
  isUnchanged,
  type PartDraft,
  recordOf,
  withForm,
  withText,
} from "./draft.js"
import { GatewayHint } from "./gateway-hint.js"
import { indented } from "../../../shared/shown-text.js"
import { wholeOf } from "./view.js"

const plainForms = [
  ["text", "Text"],
  ["hex", "Hex"],
  ["base64", "Base64"],
  ["null", "Null"],
] as const
const allForms = [["text", "Text or JSON"], ["schema", "JSON with a schema"], ...plainForms.slice(1)] as const

const outcomes = {
  no: "The record is not stored.",
  maybe: "The record may be stored. Look at the topic before you produce it again.",
}

async function send(record: NewRecord): Promise<string> {
  const result = await call("records.produce", record).catch(
    (error: CallError): Produced => ({
      stored: error.status >= 400 && error.status < 500 ? "no" : "maybe",
      reason: error.message,
    }),
  )
  if (result.stored !== "yes") throw new Error(`${result.reason.replace(/\.$/, "")}. ${outcomes[result.stored]}`)
  return `The record is stored in ${record.topic}, partition ${result.partition}, at offset ${result.offset}.`
}

function checked(draft: Draft): { readonly record?: NewRecord; readonly mistake?: string } {
  try {
    return { record: recordOf(draft) }
  } catch (error) {
    return { mistake: failureOf(error).detail }
  }
}

export interface ProduceFormProps {
  readonly topic: string
  readonly original?: RecordDetail
  onProduced(): void
  readonly leave?: Outcome["leave"]
}

export function ProduceForm({ topic, original, onProduced, leave }: ProduceFormProps) {
  const [initial] = useState(() => (original ? draftOf(topic, original) : emptyDraft(topic)))
  const [draft, setDraft] = useKept("record", initial)
  const change = (changes: Partial<Draft>) => setDraft((before) => ({ ...before, ...changes }))
  const changeKey = (key: PartDraft) => change({ key, ...(draft.isPartitionCopied && { partition: "" }) })
  const subjects = useCall("records.subjects", draft.topic === "" ? undefined : { topic: draft.topic }).data
  useLayoutEffect(() => {
    for (const part of ["key", "value"] as const)
      if (!original && subjects?.[part] && draft[part] === initial[part])
        change({ [part]: { ...emptyPart, form: "schema" } })
  }, [subjects])
  const { record, mistake } = useMemo(() => checked(draft), [draft])
  const { producing } = useRecordCommands()
  const commands = useMemo(() => record && producing(record), [record])
  const target = useCall("records.describe", draft.topic === "" ? undefined : { topic: draft.topic })
  const refusal =
    mistake ?? (target.data?.mayWrite === false ? `You need the right Write on ${draft.topic}.` : undefined)
  const run = async () => {
    const text = await send(record!)
    onProduced()
    return { text, leave }
  }
  return (
    <ActionForm submit="Produce" command={commands?.ottla ?? commands?.curl ?? ""} obstacle={refusal} run={run}>
      <div class="row fields">
        {original && (
          <TextField
            label="Topic"
            isRequired
            value={draft.topic}
            onChange={(name) => change({ topic: name.trim(), partition: "" })}
          />
        )}
        <TextField
          label="Partition"
          pattern="\d{0,9}"
          placeholder="Chosen by the key"
          value={draft.partition}
          onChange={(partition) => change({ partition, isPartitionCopied: false })}
        />
      </div>
      <PartFields
        name="Key"
        topic={draft.topic}
        rows={1}
        hasSubject={subjects?.key}
        part={draft.key}
        onChange={changeKey}
      />
      <PartFields
        name="Value"
        topic={draft.topic}
        rows={8}
        hasSubject={subjects?.value}
        part={draft.value}
        onChange={(value) => change({ value })}
      />
      <HeaderFields headers={draft.headers} onChange={(headers) => change({ headers })} />
      {commands && (
        <div class="row">
          <CopyButton label="Copy as curl" text={commands.curl} />
          <GatewayHint />
        </div>
      )}
    </ActionForm>
  )
}

const textOf = ({ form, text }: PartDraft): string => (form === "null" ? "" : text)

interface PartProps {
  readonly name: "Key" | "Value"
  readonly topic: string
  readonly rows: number
  /** The registry has the usual subject for this part of the topic. */
  readonly hasSubject: boolean | undefined
  readonly part: PartDraft
  onChange(part: PartDraft): void
}

function PartFields({ name, topic, rows, hasSubject, part, onChange }: PartProps) {
  const field = <K extends "subject" | "version" | "messageName">(key: K) => ({
    value: part[key],
    onChange: (value: PartDraft[K]) => onChange({ ...part, [key]: value }),
  })
  const usualSubject = `${topic}-${name.toLowerCase()}`
  const choice = {
    subject: part.subject || usualSubject,
    version: wholeOf(part.version),
    messageName: part.messageName || undefined,
  }
  const [exampleError, setExampleError] = useState<string>()
  const latest = useRef({ part, onChange })
  latest.current = { part, onChange }
  const insertExample = () =>
    call("records.example", choice).then(
      ({ text }) => {
        setExampleError(undefined)
        // The user may have typed meanwhile.
        if (latest.current.part === part) latest.current.onChange({ ...part, text: indented(text) })
      },
      (error: CallError) => setExampleError(error.message),
    )
  useLayoutEffect(() => {
    if (hasSubject && part.form === "schema" && part.text === "") void insertExample()
  }, [part.form, hasSubject])
  const hint = isUnchanged(part) ? "Unchanged: the copy gets the same bytes." : undefined
  return (
    <div class="stack tight">
      <div class="record-part">
        <TextArea
          label={name}
          rows={rows}
          hint={hint}
          value={textOf(part)}
          onChange={(text) => onChange(withText(part, text))}
        />
        <Select<PartDraft["form"]>
          label={`${name} format`}
          options={allForms}
          value={part.form}
          onChange={(form) => onChange(withForm(part, form))}
        />
      </div>
      {hasSubject && part.form === "text" && (
        <Note tone="warn">
          The subject {usualSubject} has a schema. Consumers that use it may fail on plain text. Choose the format "JSON
          with a schema".
        </Note>
      )}
      {part.form === "schema" && (
        <div class="row fields">
          <TextField label={`${name} subject`} placeholder={usualSubject} {...field("subject")} />
          <TextField label={`${name} version`} placeholder="Latest" pattern="[1-9]\d{0,8}" {...field("version")} />
          <TextField label={`${name} message (Protobuf)`} placeholder="First" {...field("messageName")} />
          <button type="button" onClick={insertExample}>{`Example ${name.toLowerCase()}`}</button>
        </div>
      )}
      {part.form === "schema" && exampleError && <Note tone="warn">{exampleError}</Note>}
    </div>
  )
}

function HeaderFields({ headers, onChange }: Pick<Draft, "headers"> & { onChange(headers: Draft["headers"]): void }) {
  const add = () => onChange([...headers, { id: (headers.at(-1)?.id ?? 0) + 1, name: "", value: emptyPart }])
  return (
    <div class="stack tight">
      {headers.map((header, index) => {
        const { id, name, value } = header
        const label = `Header ${index + 1}`
        const change = (changes: Partial<typeof header>) => onChange(headers.with(index, { ...header, ...changes }))
        return (
          <div key={id} class="row fields">
            <TextField label={`${label} name`} value={name} onChange={(next) => change({ name: next })} />
            <TextField
              label={`${label} value`}
              value={textOf(value)}
              onChange={(text) => change({ value: withText(value, text) })}
            />
            <Select<PartDraft["form"]>
              label={`${label} format`}
              options={plainForms}
              value={value.form}
              onChange={(form) => change({ value: withForm(value, form) })}
            />
            <button type="button" aria-label={`Remove ${label}`} onClick={() => onChange(headers.toSpliced(index, 1))}>
              Remove
            </button>
          </div>
        )
      })}
      <div>
        <button type="button" onClick={add}>
          Add a header
        </button>
      </div>
    </div>
  )
}
