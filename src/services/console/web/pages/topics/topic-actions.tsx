/** The actions on the page of a topic: add partitions, delete records, delete the topic. */
import { useMemo } from "preact/hooks"
import type { DescribedTopic, TrimTarget } from "../../../shared/topics.js"
import { Action, PreviewForm } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { countText, parseTime, plural, recordsText, timeMsMax, timeZone } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Note, Time } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import "./topics.css"

interface Props {
  readonly topic: DescribedTopic
}

const wholeOf = (text: string): number | undefined => (/^\d{1,15}$/.test(text) ? Number(text) : undefined)

function AddPartitions({ topic: { name, partitions: present } }: Props) {
  const ottla = useOttla()
  const [text, setText] = useKept("text", String(present + 1))
  const partitions = wholeOf(text) ?? 0
  return (
    <PreviewForm
      action="topics.addPartitions"
      input={partitions > present ? { name, partitions } : `Enter a whole number above ${countText(present)}.`}
      submit="Add"
      command={ottla(["topic", "alter"], [name], ["--partitions", text])}
      show={({ state, obstacle }) =>
        !obstacle && <p>This adds {plural(partitions - state.partitions, "partition")}.</p>
      }
      done={() => `The topic ${name} has ${plural(partitions, "partition")}.`}
    >
      <TextField
        label="New number of partitions"
        value={text}
        onChange={setText}
        hint={`It must be more than the present ${countText(present)}.`}
      />
      <Note tone="warn">
        Keys move: new records of a key may go to another partition than its old records, so consumers may read them in
        another order. Partitions cannot be removed later.
      </Note>
    </PreviewForm>
  )
}

type Kind = TrimTarget["kind"]

const kinds: readonly (readonly [Kind, string])[] = [
  ["latest", "All records of all partitions"],
  ["time", "The records before a time"],
  ["offset", "The records before an offset of one partition"],
]

/** A text says what is missing. */
function targetOf(kind: Kind, partitionText: string, text: string): TrimTarget | string {
  if (kind === "latest") return { kind }
  const [partition, value] = [wholeOf(partitionText), kind === "time" ? parseTime(text) : wholeOf(text)]
  if (kind === "time")
    return value === undefined || value > timeMsMax ? "Enter a time, such as 2026-01-31 10:00." : { kind, value }
  if (partition === undefined) return "Enter the partition as a whole number."
  return value === undefined
    ? 'Enter the offset as a whole number, or choose "The records before a time".'
    : { kind, partition, value }
}

type TrimProps = Props & { onTrimmed(): void }

function DeleteRecords({ topic: { name }, onTrimmed }: TrimProps) {
  const ottla = useOttla()
  const rows = useCall("topics.partitions", { name }).data?.rows
  const [kind, setKind] = useKept<Kind>("kind", "latest")
  const [partitionText, setPartition] = useKept("partition", "0")
  const [text, setText] = useKept(kind, "")
  const row = rows?.find((each) => each.partition === wholeOf(partitionText))
  const target = useMemo(() => targetOf(kind, partitionText, text), [kind, partitionText, text])
  const timeMs = typeof target !== "string" && target.kind === "time" ? target.value : undefined
  const flags = {
    latest: ["--before", "latest"],
    time: ["--before", timeMs === undefined ? "TIME" : `@${new Date(timeMs).toISOString()}`],
    offset: ["--partition", partitionText, "--before", text],
  }
  return (
    <PreviewForm
      action="topics.deleteRecords"
      input={typeof target === "string" ? target : { name, before: target }}
      submit="Delete"
      confirm={name}
      command={ottla(["topic", "trim"], [name], flags[kind])}
      show={({ count, unfinished, obstacle }) =>
        !obstacle && (
          <Note tone="warn">
            This deletes {recordsText(count)}. Records that arrive from now on stay. It cannot be undone. Only committed
            records are counted.
            {unfinished.map((text) => (
              <p key={text}>
                <strong>{text}</strong>
              </p>
            ))}
          </Note>
        )
      }
      done={(count) => {
        onTrimmed()
        return { text: `Deleted ${recordsText(count)} of ${name}.`, isShort: count.records === 0 }
      }}
    >
      <Select<Kind> label="Records" value={kind} onChange={setKind} options={kinds} />
      {kind === "time" && (
        <TextField
          label="Before time"
          value={text}
          onChange={setText}
          hint={`Such as 2026-01-31 10:00 (${timeZone}), or 7d for a week ago. In each partition, the deletion stops at the first record with this time or a later one.`}
        />
      )}
      {timeMs !== undefined && (
        <p>
          This is <Time ms={timeMs} withNumber />.
        </p>
      )}
      {kind === "offset" && (
        <div class="topic-fields">
          <TextField
            label="Partition"
            value={partitionText}
            onChange={setPartition}
            hint={rows && (row ? `Start ${row.start ?? "–"}, end ${row.end ?? "–"}.` : "There is no such partition.")}
          />
          <TextField label="Before offset" value={text} onChange={setText} hint="This record stays." />
        </div>
      )}
    </PreviewForm>
  )
}

function DeleteTopic({ topic: { name, isInternal } }: Props) {
  const ottla = useOttla()
  return (
    <PreviewForm
      action="topics.delete"
      input={{ name }}
      submit="Delete"
      confirm={name}
      command={ottla(["topic", "delete"], [name])}
      show={({ state }) => (
        <p>
          The topic has {plural(state.partitions, "partition")} and the id <span class="mono">{state.topicId}</span>.
        </p>
      )}
      done={() => ({ text: `The topic ${name} was deleted.`, leave: () => navigate(href(["topics"])) })}
    >
      <Note tone="warn">
        This deletes the topic with its settings, the offsets of its groups and all records, also those that arrive
        until you confirm. It cannot be undone.
        {isInternal &&
          (name === "_schemas"
            ? " This topic has all schemas of the registry."
            : " Ottla, a queue or a stream application keeps its state in this topic.")}
      </Note>
    </PreviewForm>
  )
}

export function TopicActions({ topic, onTrimmed }: TrimProps) {
  const { may, isInternal } = topic
  return (
    <>
      <Action id="add-partitions" title="Add partitions" isAllowed={may.alter && !isInternal}>
        <AddPartitions topic={topic} />
      </Action>
      <Action id="delete-records" title="Delete records" button="danger" isAllowed={may.delete && !isInternal}>
        <DeleteRecords topic={topic} onTrimmed={onTrimmed} />
      </Action>
      <Action id="delete-topic" title="Delete topic" button="danger" isAllowed={may.delete}>
        <DeleteTopic topic={topic} />
      </Action>
    </>
  )
}
