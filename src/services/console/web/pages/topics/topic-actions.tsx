/** The actions on the page of a topic: add partitions, delete records, delete the topic. */
import { useState } from "preact/hooks"
import type { DescribedTopic } from "../../../shared/topics.js"
import { Action, ActionForm } from "../../kit/action.js"
import { call, useCall } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select, TextField } from "../../kit/fields.js"
import { countText, plural } from "../../kit/format.js"
import { Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import "./topics.css"

interface Props {
  readonly topic: DescribedTopic
}

const wholeOf = (text: string): number | undefined => (/^\d{1,15}$/.test(text) ? Number(text) : undefined)

function AddPartitions({ topic: { name, partitions: present } }: Props) {
  const ottla = useOttla()
  const [text, setText] = useState(String(present + 1))
  const partitions = wholeOf(text) ?? 0
  return (
    <ActionForm
      submit="Add"
      command={ottla(["topic", "alter"], [name], ["--partitions", text])}
      isDisabled={partitions <= present}
      run={async () => {
        await call("topics.addPartitions", { name, partitions })
        return `The topic ${name} has ${plural(partitions, "partition")}.`
      }}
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
    </ActionForm>
  )
}

function DeleteRecords({ topic: { name } }: Props) {
  const ottla = useOttla()
  const rows = useCall("topics.partitions", { name }).data?.rows
  const [scope, setScope] = useState<"all" | "one">("all")
  const [partitionText, setPartition] = useState("0")
  const [beforeText, setBefore] = useState("")
  const [partition, before] = [wholeOf(partitionText), wholeOf(beforeText)]
  const row = rows?.find((each) => each.partition === partition)
  const only =
    scope === "all" ? null : partition === undefined || before === undefined ? undefined : { partition, before }
  const count = (only === null ? rows : only && row && [row])?.reduce(
    (sum, { start, end }) => sum + Math.max(0, Math.min(end ?? 0, only?.before ?? Infinity) - (start ?? 0)),
    0,
  )
  const flags = scope === "all" ? ["--before", "latest"] : ["--partition", partitionText, "--before", beforeText]
  return (
    <ActionForm
      submit="Delete"
      confirm={name}
      command={ottla(["topic", "trim"], [name], [flags, "--yes"])}
      isDisabled={only === undefined}
      run={async () => {
        await call("topics.deleteRecords", { name, only: only! })
        return `Records of ${name} were deleted.`
      }}
    >
      <Select<typeof scope>
        label="Records"
        value={scope}
        onChange={setScope}
        options={[
          ["all", "All records of all partitions"],
          ["one", "The records before an offset of one partition"],
        ]}
      />
      {scope === "one" && (
        <div class="topic-fields">
          <TextField
            label="Partition"
            value={partitionText}
            onChange={setPartition}
            hint={rows && (row ? `Start ${row.start ?? "–"}, end ${row.end ?? "–"}.` : "There is no such partition.")}
          />
          <TextField label="Before offset" value={beforeText} onChange={setBefore} hint="This record stays." />
        </div>
      )}
      <Note tone="warn">
        {count !== undefined && `This deletes about ${plural(count, "record")}. `}It cannot be undone.
      </Note>
    </ActionForm>
  )
}

function DeleteTopic({ topic: { name, isInternal } }: Props) {
  const ottla = useOttla()
  return (
    <ActionForm
      submit="Delete"
      confirm={name}
      command={ottla(["topic", "delete"], [name], ["--yes"])}
      run={async () => {
        await call("topics.delete", { name })
        return { text: `The topic ${name} was deleted.`, leave: () => navigate(href(["topics"])) }
      }}
    >
      <Note tone="warn">
        This deletes the topic with all records, its settings and the offsets of its groups. It cannot be undone.
        {isInternal &&
          (name === "_schemas"
            ? " This topic has all schemas of the registry."
            : " Ottla, a queue or a stream application keeps its state in this topic.")}
      </Note>
    </ActionForm>
  )
}

export function TopicActions({ topic }: Props) {
  const { may, isInternal } = topic
  return (
    <>
      <Action id="add-partitions" title="Add partitions" isAllowed={may.alter && !isInternal}>
        <AddPartitions topic={topic} />
      </Action>
      <Action id="delete-records" title="Delete records" button="danger" isAllowed={may.delete && !isInternal}>
        <DeleteRecords topic={topic} />
      </Action>
      <Action id="delete-topic" title="Delete topic" button="danger" isAllowed={may.delete}>
        <DeleteTopic topic={topic} />
      </Action>
    </>
  )
}
