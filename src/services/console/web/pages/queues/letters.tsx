/** Shows the open dead letters of a group. */
import { useState } from "preact/hooks"
import type { Group } from "../../../shared/groups.js"
import type { Letter, Letters } from "../../../shared/queues.js"
import { Action, useMayChange } from "../../kit/action.js"
import { useAllPages } from "../../kit/all-pages.js"
import { call, refreshMs, useCall } from "../../kit/api.js"
import { TextField } from "../../kit/fields.js"
import { Empty, Loaded, Note, Time } from "../../kit/layout.js"
import { hrefWith, setParams, useParam } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { ContentLine } from "../records/list.js"
import { RowAction, RowButton } from "../security/row-action.js"
import { detailsHref, placeText } from "./jobs.js"
import { Drop, Redrive } from "./letter-forms.js"
import { Pager } from "./pager.js"

const originText = ({ origin }: Letter): string => placeText(origin)
const keyOf = ({ id }: Letter): string => id

const columns: readonly Column<Letter>[] = [
  { title: "Letter", width: 6, value: keyOf, show: ({ id, place }) => <a href={detailsHref(place)}>{id}</a> },
  {
    title: "Time",
    width: 13.5,
    isMinor: true,
    value: (row) => row.timestamp,
    show: (row) => <Time ms={row.timestamp} />,
  },
  {
    title: "Reason",
    wraps: true,
    value: ({ message, cause, whole }) => whole?.reason ?? `${message}\n${cause ?? ""}`.trimEnd(),
    show: ({ message, cause }) => (
      <>
        {message}
        {cause !== null && <div class="muted">{cause}</div>}
      </>
    ),
  },
  {
    title: "Key",
    width: 8,
    isMinor: true,
    value: ({ key, whole }) => whole?.key ?? key?.text ?? null,
    show: ({ key }) => <ContentLine content={key} />,
  },
  {
    title: "Value",
    isMinor: true,
    value: ({ value, whole }) => whole?.value ?? value?.text ?? null,
    show: ({ value, isUnreadable }) => (isUnreadable ? "(no content)" : <ContentLine content={value} />),
  },
  {
    title: "Origin",
    width: 11,
    isMinor: true,
    value: originText,
    show: (row) => <a href={detailsHref(row.origin)}>{originText(row)}</a>,
  },
  { title: "Deliveries", width: 6.5, isMinor: true, isNumber: true, value: (row) => row.deliveryCount },
]
const withButtons: readonly Column<Letter>[] = [
  ...columns,
  {
    title: "Actions",
    width: 11.5,
    show: ({ id, isLost }) => (
      <>
        {!isLost && <RowButton action="redrive-one" rowKey={id} text="Send back" label={id} />}
        <RowButton action="drop" rowKey={id} text="Drop" label={id} />
      </>
    ),
  },
]

function LetterTable({ group, letters }: { readonly group: Group; readonly letters: Letters }) {
  const { topic, otherTopic, next } = letters
  const page = letters.rows ?? []
  const pages = useAllPages(
    async (from, signal) => {
      const read = await call("letters.list", { group: group.id, topic, from, isComplete: true }, { signal })
      return { rows: read.rows ?? [], next: read.next }
    },
    `${topic} ${page.map(keyOf)}`,
  )
  const rows = pages.shown?.rows ?? page
  const isAllowed = useMayChange(letters.mayChange) && rows.length + page.length > 0
  const none = useParam("from")[0] === "" ? "There are no open dead letters" : "This page has no open dead letters"
  const empty = (
    <Empty title={letters.rows === null ? "No dead letters were found" : none}>
      {letters.rows === null && <p>The topic {topic} does not exist, or you may not read it.</p>}
    </Empty>
  )
  const tools = (
    <Action id="redrive" title="Send all back" isAllowed={isAllowed}>
      <Redrive group={group} topic={topic} />
    </Action>
  )
  return (
    <>
      {otherTopic && (
        <Note>
          <p>
            The group also stores dead letters in{" "}
            <a href={hrefWith({ letters: otherTopic, from: undefined })}>{otherTopic}</a>.
          </p>
        </Note>
      )}
      <Table
        label="Dead letters"
        rows={page}
        pages={pages}
        columns={isAllowed ? withButtons : columns}
        keyOf={keyOf}
        empty={empty}
        tools={tools}
      />
      {pages.shown === undefined && <Pager next={next} />}
      <RowAction id="redrive-one" title="Send a dead letter back" isAllowed={isAllowed} rows={rows} keyOf={keyOf}>
        {({ id }) => <Redrive group={group} topic={topic} id={id} />}
      </RowAction>
      <RowAction id="drop" title="Drop a dead letter" isAllowed={isAllowed} rows={rows} keyOf={keyOf}>
        {({ id }) => <Drop group={group} topic={topic} id={id} />}
      </RowAction>
    </>
  )
}

export function DeadLetters({ group }: { readonly group: Group }) {
  const [[topic], [from]] = [useParam("letters"), useParam("from")]
  const [typed, setTyped] = useState(topic)
  const result = useCall(
    "letters.list",
    { group: group.id, topic: topic || undefined, from: from || undefined },
    refreshMs,
  )
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    setParams({ letters: typed, from: undefined })
  }
  return (
    <>
      <Loaded result={result}>{(letters) => <LetterTable group={group} letters={letters} />}</Loaded>
      <form class="row fields" onSubmit={onSubmit}>
        <TextField
          isName
          label="Dead-letter topic"
          value={typed}
          onChange={setTyped}
          placeholder={result.data?.topic ?? ""}
        />
        <button type="submit">Show</button>
      </form>
    </>
  )
}
