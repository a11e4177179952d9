/** All parts of one record, and the commands that read and produce it. */
import { useMemo, useState } from "preact/hooks"
import type { Content, RecordDetail, RecordQuery, ShownRecord } from "../../../shared/records.js"
import { indented, visibleLine, visibleLines } from "../../../shared/shown-text.js"
import { Action, openAction, useMayChange } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Command, CopyButton } from "../../kit/command.js"
import { Checkbox } from "../../kit/fields.js"
import { plural } from "../../kit/format.js"
import { Badge, Facts, Loaded, Note, Time } from "../../kit/layout.js"
import { href, setParams, useLocation } from "../../kit/router.js"
import { type Commands, useRecordCommands } from "./commands.js"
import { draftOf, recordOf } from "./draft.js"
import { GatewayHint } from "./gateway-hint.js"
import { ContentLine } from "./list.js"
import { ProduceForm } from "./produce.js"
import { hexDump, utf8Of } from "./text.js"
import { recordId, wholeOf } from "./view.js"
import { JsonView } from "./json-view.js"
import { Panel } from "./panel.js"

export interface OpenRecordProps {
  /** From the address. */
  readonly id: string
  readonly query: RecordQuery
  /** Those of the list. */
  readonly records: readonly ShownRecord[]
  readonly mayWrite: boolean
  onProduced(): void
}

export function OpenRecord({ id, query, records, mayWrite, onProduced }: OpenRecordProps) {
  const { topic, keyFormat, valueFormat } = query
  const [partition, offset] = id.split("-").map(wholeOf)
  const isValid = partition !== undefined && offset !== undefined
  const result = useCall("records.get", isValid ? { topic, partition, offset, keyFormat, valueFormat } : undefined)
  const mayCopy = useMayChange(mayWrite)
  const isCopying = useLocation().query.get("action") === "copy" && mayCopy
  if (!isValid) return null
  const leave = (): void => setParams({ record: undefined })
  if (isCopying)
    return (
      <Action id="copy" title="Produce a changed copy" button="none" subject={id} isWide>
        <Loaded result={result}>
          {(record) => <ProduceForm topic={topic} original={record} onProduced={onProduced} leave={leave} />}
        </Loaded>
      </Action>
    )
  return (
    <Panel title={`Partition ${partition}, offset ${offset}`} id={id} records={records}>
      <Loaded result={result}>{(record) => <Detail query={query} record={record} mayCopy={mayCopy} />}</Loaded>
    </Panel>
  )
}

interface DetailProps {
  readonly query: RecordQuery
  readonly record: RecordDetail
  readonly mayCopy: boolean
}

function Detail({ query: { topic, keyFormat, valueFormat, columns }, record, mayCopy }: DetailProps) {
  const { partition, offset, headers } = record
  const [key, value] = [keyFormat, valueFormat].map((format) => (format === "auto" ? undefined : format))
  const place = href(["topics", topic], { from: "offset", partition, offset, key, value, record: recordId(record) })
  const { reading, producing } = useRecordCommands()
  const again = useMemo(() => producing(recordOf(draftOf(topic, record))), [record])
  return (
    <>
      <Facts
        facts={{
          [record.isAppendTime ? "Time of the broker" : "Time"]: <Time ms={record.timestamp} withNumber />,
          Size: plural(record.bytes, "byte"),
        }}
      />
      <div class="row">
        <CopyButton label="Copy link" text={location.href.replace(/#.*/s, "") + place} />
        {mayCopy && (
          <button type="button" onClick={() => openAction("copy")}>
            Produce a changed copy
          </button>
        )}
      </div>
      <Part name="key" record={record} />
      <Part name="value" record={record} columns={columns} />
      {headers.length > 0 && (
        <section class="stack tight">
          <h3>Headers</h3>
          <dl class="record-headers">
            {headers.map(({ name, value: content }, index) => (
              <div key={index}>
                <dt class="mono">{visibleLine(name)}</dt>
                <dd>
                  <ContentLine content={content} visible={visibleLines} />
                </dd>
              </div>
            ))}
          </dl>
        </section>
      )}
      <CommandPair title="Read it" commands={reading(topic, record)} />
      <CommandPair title="Produce it again" commands={again} />
      <GatewayHint />
    </>
  )
}

function CommandPair({ title, commands: { ottla, curl } }: { readonly title: string; readonly commands: Commands }) {
  return (
    <section class="stack tight record-commands" aria-label={title}>
      <h3>{title}</h3>
      {ottla ? (
        <Command line={ottla} />
      ) : (
        <p class="muted">ottla produce has no flags for this key or these headers.</p>
      )}
      <Command line={curl} />
    </section>
  )
}

const formNames = {
  json: "JSON",
  text: "text",
  hex: "binary",
  integer: "integer",
  uuid: "UUID",
  internal: "Kafka's format",
  streams: "default codec of streams",
}

const shownText = ({ form, text }: Content): string => (form === "json" ? indented(text) : visibleLines(text))

const setColumns = (columns: readonly string[]): void => setParams({ columns: columns.join() }, true)

interface PartProps extends Pick<RecordQuery, "columns"> {
  readonly name: "key" | "value"
  readonly record: RecordDetail
}

function Part({ name, record, columns }: PartProps) {
  const [content, stored, place] = [record[name], record.stored[name], record.schemas[name]]
  const [wantsDump, setDump] = useState(false)
  const isDump = wantsDump || content?.form === "hex"
  const binary = useMemo(() => atob(stored ?? ""), [stored])
  const shown = useMemo(() => content && (isDump ? hexDump(binary) : shownText(content)), [content, isDump, binary])
  const copied = useMemo(
    () =>
      content?.form === "json" && (content.schema ?? content.binary) === undefined ? utf8Of(binary) : content?.text,
    [content, binary],
  )
  const title = name === "key" ? "Key" : "Value"
  const schema = content?.schema !== undefined && `schema ${content.schema}`
  return (
    <section class="stack tight" aria-label={title}>
      <div class="row">
        <h3>{title}</h3>
        {!shown && <Badge>{content === null ? "null" : "empty"}</Badge>}
        {shown && (
          <span class="muted">{`${schema ? "" : `${formNames[content!.binary ?? content!.form]}, `}${plural(binary.length, "byte")}`}</span>
        )}
        {place ? (
          <a href={href(["schemas", place.subject], { version: place.version })}>
            {`${schema}: ${visibleLine(place.subject)}, version ${place.version}`}
          </a>
        ) : (
          schema
        )}
        {shown && (
          <div class="row end">
            {content!.form !== "hex" && <Checkbox label="Hex dump" value={wantsDump} onChange={setDump} />}
            <CopyButton label={`Copy ${name}`} text={copied ?? ""} />
          </div>
        )}
      </div>
      {content?.error && <Note tone="warn">{`The ${name} is not decoded: ${visibleLine(content.error)}`}</Note>}
      {shown && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll an element only if it has the focus
        <pre class={`record-content ${isDump ? "dump" : ""}`} tabIndex={0}>
          {isDump || content!.form !== "json" ? (
            shown
          ) : (
            <JsonView text={shown} columns={columns} onColumns={setColumns} />
          )}
        </pre>
      )}
    </section>
  )
}
