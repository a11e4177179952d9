/** Has the forms that send dead letters back and drop them. */
import { useState } from "preact/hooks"
import type { Group } from "../../../shared/groups.js"
import { redrivenLettersMax } from "../../../shared/queues.js"
import { ActionForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Checkbox } from "../../kit/fields.js"
import { countText, plural } from "../../kit/format.js"
import { Note } from "../../kit/layout.js"

interface Props {
  readonly group: Group
  readonly topic: string
  /** Default: all letters. */
  readonly id?: string
}

export function Redrive({ group, topic, id }: Props) {
  const ottla = useOttla()
  const [includeOutdated, setIncludeOutdated] = useState(false)
  const chosen = id === undefined ? ["--max", redrivenLettersMax] : ["--id", id]
  const flags = ["--dead-letter-topic", topic, chosen, includeOutdated ? ["--include-outdated"] : []]
  const run = async (): Promise<string> => {
    const result = await call("letters.redrive", { group: group.id, topic, id, includeOutdated })
    const { sent, unreadable, outdated = 0, replaced = 0, cancelled = 0 } = result
    return [
      `Sent back: ${plural(sent, "record")}.`,
      unreadable > 0 && `Without content: ${countText(unreadable)}.`,
      outdated > 0 && `Skipped because their keys have newer values: ${countText(outdated)}.`,
      replaced > 0 && `Skipped because other jobs have their keys: ${countText(replaced)}.`,
      cancelled > 0 && `Skipped because they are cancelled: ${countText(cancelled)}.`,
    ]
      .filter(Boolean)
      .join(" ")
  }
  return (
    <ActionForm submit="Send back" command={ottla(["queue", "redrive"], [group.id], flags)} run={run}>
      <p>
        {id === undefined
          ? `The group gets its open dead letters again, at most ${countText(redrivenLettersMax)}. The filter of the table does not apply.`
          : `The group gets the dead letter ${id} again.`}
      </p>
      <Note tone={group.type === "share" ? undefined : "warn"}>
        {group.type === "share"
          ? "Ottla's workers get each record once, through a retry topic. If the group cannot read one, the records are appended to their own topics, where all groups get them."
          : "The records are appended to their own topics, where all groups get them."}
      </Note>
      <p>
        A letter is closed without being sent if its unique job is replaced or cancelled, or if it would replace a newer
        value in a compacted topic.
      </p>
      <Checkbox label="Send outdated letters too" value={includeOutdated} onChange={setIncludeOutdated} />
    </ActionForm>
  )
}

export function Drop({ group, topic, id }: Required<Props>) {
  const ottla = useOttla()
  const run = async (): Promise<string> =>
    `Dropped: ${plural((await call("letters.drop", { group: group.id, topic, id })).dropped, "dead letter")}.`
  return (
    <ActionForm
      submit="Drop"
      command={ottla(["queue", "drop"], [group.id], ["--dead-letter-topic", topic, "--id", id])}
      run={run}
    >
      <p>
        The letter {id} cannot be sent back afterwards. Its record stays in {topic} until retention deletes it.
      </p>
    </ActionForm>
  )
}
