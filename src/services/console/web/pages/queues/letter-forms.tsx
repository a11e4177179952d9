/** Has the forms that send dead letters back and drop them. */
import type { Group } from "../../../shared/groups.js"
import { type Letter, type Redrive as Planned, type RedriveCounts, redrivenLettersMax } from "../../../shared/queues.js"
import { PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Checkbox } from "../../kit/fields.js"
import { countText, plural } from "../../kit/format.js"
import { useKept } from "../../kit/kept.js"
import { Facts, Note, Time } from "../../kit/layout.js"
import { ContentLine } from "../records/list.js"
import { placeText } from "./jobs.js"

interface Props {
  readonly group: Group
  readonly topic: string
  /** Default: all letters. */
  readonly id?: string
}

function LetterFacts({ letter }: { readonly letter: Letter | null }) {
  if (letter === null) return null
  const { id, timestamp, origin, message, value, isUnreadable } = letter
  return (
    <>
      <Facts facts={{ Letter: id, Time: <Time ms={timestamp} />, Origin: placeText(origin) }} />
      <p>Reason: {message}</p>
      <p>Value: {isUnreadable ? "(no content)" : <ContentLine content={value} />}</p>
    </>
  )
}

const unsentTexts = ({ unreadable, outdated = 0, replaced = 0, cancelled = 0 }: RedriveCounts): string[] =>
  [
    unreadable > 0 && `Closed without content: ${countText(unreadable)}.`,
    outdated > 0 && `Closed because their keys have newer values: ${countText(outdated)}.`,
    replaced > 0 && `Closed because other jobs have their keys: ${countText(replaced)}.`,
    cancelled > 0 && `Closed because they are cancelled: ${countText(cancelled)}.`,
  ].flatMap((text) => text || [])

function Route({ ids, counts, appendedTo, others }: Planned) {
  if (ids.length === 0) return null
  return (
    <>
      <p>
        The group gets <strong>up to {plural(counts.sent, "record")}</strong> again, each job once.{" "}
        {unsentTexts(counts).join(" ")}
        {ids.length === redrivenLettersMax && " One action takes no more letters."}
      </p>
      {others.length > 0 ? (
        <Note tone="warn">
          Records are appended to {appendedTo.join(", ")}, so <strong>{others.join("; ")}</strong>.
        </Note>
      ) : appendedTo.length > 0 ? (
        <p>Records are appended to {appendedTo.join(", ")}, where the other groups skip them.</p>
      ) : (
        counts.sent > 0 && <p>They go through its retry topic, so no other group gets them.</p>
      )}
    </>
  )
}

export function Redrive({ group, topic, id }: Props) {
  const ottla = useOttla()
  const [includeOutdated, setIncludeOutdated] = useKept("includeOutdated", false)
  const chosen = id === undefined ? ["--max", redrivenLettersMax, "--dry-run"] : ["--id", id]
  const flags = ["--dead-letter-topic", topic, chosen, includeOutdated ? ["--include-outdated"] : []]
  return (
    <PreviewForm
      action="letters.redrive"
      input={{ group: group.id, topic, id, includeOutdated }}
      submit="Send back"
      command={ottla(["queue", "redrive"], [group.id], flags)}
      show={({ state, letter }) => (
        <>
          <LetterFacts letter={letter} />
          <Route {...state} />
        </>
      )}
      done={(counts) => ({
        text: [`Sent back: ${plural(counts.sent, "record")}.`, ...unsentTexts(counts)].join(" "),
        isShort: counts.sent === 0 || unsentTexts(counts).length > 0,
      })}
    >
      {id === undefined && <p>This takes the letters that are open now. The filter of the table does not apply.</p>}
      <p>
        A letter is closed without being sent if its unique job is replaced or cancelled, or if it would replace a newer
        value in a compacted topic.
      </p>
      <Checkbox label="Send outdated letters too" value={includeOutdated} onChange={setIncludeOutdated} />
    </PreviewForm>
  )
}

export function Drop({ group, topic, id }: Required<Props>) {
  return (
    <PreviewForm
      action="letters.drop"
      input={{ group: group.id, topic, id }}
      submit="Drop"
      command={useOttla()(["queue", "drop"], [group.id], ["--dead-letter-topic", topic, "--id", id])}
      show={({ letter }) => <LetterFacts letter={letter} />}
      done={({ dropped }) => ({ text: `Dropped: ${plural(dropped, "dead letter")}.`, isShort: dropped === 0 })}
    >
      <p>The letter cannot be sent back afterwards. Its record stays in {topic} until retention deletes it.</p>
    </PreviewForm>
  )
}
