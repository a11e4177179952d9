/** The form that selects records. Choices apply at once, and typed text when the form is sent. */
import { useState } from "preact/hooks"
import type { RecordFormat } from "../../../shared/records.js"
import { Select, TextField } from "../../kit/fields.js"
import { parseTime, timeText, timeZone } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { type Params, setParams, useLocation } from "../../kit/router.js"
import { useIsNarrow } from "../../kit/table.js"
import type { View } from "./view.js"

const viewNames = [
  ["newest", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "From an offset"],
  ["time", "From a time"],
  ["live", "Live"],
] as const

const formatNames: readonly (readonly [RecordFormat, string])[] = [
  ["auto", "Automatic"],
  ["schema", "Schema"],
  ["json", "JSON"],
  ["text", "Text"],
  ["hex", "Hex"],
  ["integer", "Integer"],
  ["uuid", "UUID"],
]

const isolationNames = [
  ["", "Only committed"],
  ["read_uncommitted", "All records"],
] as const

const examples = [
  ['value.status == "failed" && value.total > 100', "fields of JSON, Avro or Protobuf"],
  ['key.startsWith("eu-") || key in ["a", "b"]', "also endsWith, contains and size"],
  ['headers["trace-id"] == "4f2a"', "the last header with this name"],
  ['has(value.coupon) && value.lines.exists(l, l.sku == "tea")', "optional fields and lists; also all"],
  ['valueAsText.matches("(?i)time.?out")', "a regular expression (RE2); also keyAsText"],
  ['timestamp < timestamp("2026-01-31T10:00:00Z")', "also partition and offset"],
  ["value == null", "tombstones"],
] as const

/** A change of the address replaces the typed text. */
function useTyped(name: string, shown = (text: string) => text) {
  const applied = useLocation().query.get(name) ?? ""
  const [typed, setTyped] = useKept<{ readonly applied: string; readonly text: string } | undefined>(name, undefined)
  if (typed !== undefined && typed.applied !== applied) setTyped(undefined)
  const value = typed?.applied === applied ? typed.text : shown(applied)
  return { value, onChange: (text: string) => setTyped({ applied, text }) }
}

/** `param` is a number if it can be, because the reader of a link may be in another zone. */
function useTypedTime(name: string) {
  const field = useTyped(name, (text) => (/^\d{1,16}$/.test(text) ? timeText(parseTime(text)) : text))
  const applied = useLocation().query.get(name) ?? ""
  const ms = parseTime(field.value)
  return {
    field,
    ms,
    param: () => (field.value === timeText(Number(applied)) ? applied : (parseTime(field.value) ?? field.value)),
  }
}

interface ControlsProps {
  readonly view: View
  readonly partitions: number | undefined
  onRepeat(): void
}

export function Controls({ view: { from, query }, partitions, onRepeat }: ControlsProps) {
  const partition = useTyped("partition")
  const offset = useTyped("offset")
  const time = useTypedTime("time")
  const until = useTypedTime("until")
  const contains = useTyped("contains")
  const where = useTyped("where")
  const columns = useTyped("columns")
  const apply = (changes: Params) => {
    const { from: next = from } = changes
    const texts = {
      partition: partition.value.trim(),
      contains: contains.value,
      where: where.value,
      columns: columns.value,
    }
    const start = {
      offset: next === "offset" ? offset.value : undefined,
      time: next === "time" ? time.param() : undefined,
      until: next === "time" ? until.param() : undefined,
    }
    setParams({ ...texts, ...start, ...changes }, true)
  }
  const onSubmit = (event: Event) => {
    event.preventDefault()
    apply({})
    onRepeat()
  }
  const formatChoice = (name: "key" | "value") => ({
    options: formatNames,
    value: query[`${name}Format`],
    onChange: (format: RecordFormat) => apply({ [name]: format === "auto" ? undefined : format }),
  })
  const isNarrow = useIsNarrow()
  const understood = [
    time.ms !== undefined && timeText(time.ms),
    until.ms !== undefined && `before ${timeText(until.ms)}`,
  ]
    .filter(Boolean)
    .join(", ")
  const choices = (
    <>
      <div class="short">
        <TextField
          label="Partition"
          pattern="\s*\d{0,9}\s*"
          placeholder={partitions === undefined ? "All" : `All ${partitions}`}
          {...partition}
        />
      </div>
      <Select label="Key as" {...formatChoice("key")} />
      <Select label="Value as" {...formatChoice("value")} />
      <Select
        label="Transactions"
        options={isolationNames}
        value={query.isCommitted ? "" : "read_uncommitted"}
        onChange={(isolation) => apply({ isolation })}
      />
      <TextField label="Columns" placeholder="status, lines.0.sku" {...columns} />
    </>
  )
  const expression = <TextField label="Expression" placeholder={examples[0][0]} {...where} />
  const isAutomatic = query.keyFormat === "auto" && query.valueFormat === "auto"
  const hasOptions = query.partition !== null || (isNarrow && query.where !== "") || !query.isCommitted || !isAutomatic
  const [isOpen = hasOptions, setOpen] = useState<boolean>()
  return (
    <form class="stack tight record-controls" onSubmit={onSubmit}>
      <div class="row">
        <Select label="Show" options={viewNames} value={from} onChange={(next) => apply({ from: next })} />
        {from === "offset" && <TextField label="Offset" pattern="\s*\d{1,15}\s*" {...offset} />}
        {from === "time" && <TextField label={`Time (${timeZone})`} placeholder="2026-01-31 10:00" {...time.field} />}
        {from === "time" && <TextField label="Before" placeholder="No end" {...until.field} />}
        <div class="row filters">
          <TextField label="Contains" placeholder="Text in the key, value or headers" {...contains} />
          {!isNarrow && expression}
        </div>
        <button type="submit" class="primary">
          {contains.value || where.value ? "Search" : "Load"}
        </button>
        <button type="button" class="quiet" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          More options{hasOptions && " (in use)"}
        </button>
      </div>
      {from === "time" && understood !== "" && <p class="muted">{`Understood as ${understood} ${timeZone}`}</p>}
      {isOpen && (
        <div class="card stack tight">
          <div class="row fields">{choices}</div>
          {isNarrow && expression}
          <Examples />
        </div>
      )}
    </form>
  )
}

function Examples() {
  return (
    <details>
      <summary>Examples of expressions</summary>
      <ul>
        {examples.map(([example, meaning]) => (
          <li key={example}>
            <code>{example}</code> <span class="muted">– {meaning}</span>
          </li>
        ))}
      </ul>
    </details>
  )
}
