/** The records of a topic: lists, searches and the live view, and the panel for one record. */
import type { ComponentChildren } from "preact"
import { useMemo, useState } from "preact/hooks"
import { cursorAround, foundRecords, heldSentences } from "../../../shared/record-export.js"
import type { RecordQuery, ShownRecord, Start } from "../../../shared/records.js"
import { Action } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { bytesText, countText, parseTime, plural } from "../../kit/format.js"
import { Badge, Empty } from "../../kit/layout.js"
import { useLocation } from "../../kit/router.js"
import { Controls } from "./controls.js"
import { OpenRecord } from "./detail.js"
import { ExportButton } from "./export.js"
import { RecordList } from "./list.js"
import { ProduceForm } from "./produce.js"
import { type Found, offsetsIn, useList, useTail } from "./reading.js"
import "./records.css"
import { isSearch, viewOf } from "./view.js"

export function TopicRecords({ topic }: { readonly topic: string }) {
  const { query: params } = useLocation()
  const [timeTyped = "", untilTyped = ""] = ["time", "until"].map((name) => params.get(name)?.trim())
  // A time such as 1h must not move while the page is open.
  const [time, until] = useMemo(() => [timeTyped, untilTyped].map(parseTime), [timeTyped, untilTyped])
  const view = viewOf(topic, params, { time, until })
  const { from, query, start } = view
  const { partitions, mayWrite = false } = useCall("records.describe", { topic }).data ?? {}
  const [round, setRound] = useState(0)
  const repeat = () => setRound((count) => count + 1)
  // A long search does not start again because of one new record.
  const onProduced = () => from !== "live" && !isSearch(query) && repeat()
  const key = JSON.stringify([view, round])
  const produce = (
    <Action id="produce" title="Produce a record" isAllowed={mayWrite} isWide>
      <ProduceForm topic={topic} onProduced={onProduced} />
    </Action>
  )
  const record = params.get("record")
  const panel: RecordsProps["panel"] = (records) =>
    record !== null && (
      <OpenRecord id={record} query={query} records={records} mayWrite={mayWrite} onProduced={onProduced} />
    )
  return (
    <>
      <Controls view={view} partitions={partitions} onRepeat={repeat} />
      {start === undefined && from === "offset" && <NoOffset typed={params.get("offset")?.trim() ?? ""} />}
      {start === undefined && from === "time" && (
        <NoTime typed={untilTyped !== "" && until === undefined ? untilTyped : timeTyped} />
      )}
      {from === "live" && <LiveRecords key={key} query={query} actions={produce} panel={panel} />}
      {from !== "live" && start && (
        <StoredRecords key={key} query={query} start={start} actions={produce} panel={panel} />
      )}
      {start === undefined && panel([])}
    </>
  )
}

function NoOffset({ typed }: { readonly typed: string }) {
  return (
    <Empty title={typed === "" ? "Enter an offset" : `"${typed}" is not a valid offset`}>
      <p>Write it as a whole number, such as 120.</p>
    </Empty>
  )
}

function NoTime({ typed }: { readonly typed: string }) {
  return (
    <Empty title={typed === "" ? "Enter a time" : `"${typed}" is not a valid time`}>
      <p>
        Write a date that exists, such as 2026-01-31 10:00, a time such as 08:18, an age such as 1h, or milliseconds
        since 1970.
      </p>
    </Empty>
  )
}

interface RecordsProps {
  readonly query: RecordQuery
  readonly actions: ComponentChildren
  panel(records: readonly ShownRecord[]): ComponentChildren
}

function summaryOf(query: RecordQuery, { count, records, scannedRecords, scannedBytes }: Found): string {
  const kept = records.length < count ? ` (the page keeps ${countText(records.length)})` : ""
  if (!isSearch(query)) return plural(count, "record") + kept
  const matches = `${countText(count)} ${count === 1 ? "match" : "matches"}${kept}`
  return `${matches} in ${plural(scannedRecords, "record")} (${bytesText(scannedBytes)})`
}

function StoredRecords({ query, start, actions, panel }: RecordsProps & { readonly start: Start }) {
  const { found, isRunning, stop, more } = useList(query, start)
  const isDone = found.cursor?.length === 0
  const searches = isSearch(query)
  const { opened = null, heldPartitions = [] } = found.first ?? {}
  const held = heldSentences(heldPartitions)
  const share = isDone ? 1 : 1 - offsetsIn(found.cursor) / offsetsIn(opened) || 0
  const state = isDone ? "finished" : isRunning ? "searching" : "stopped"
  return (
    <div class="stack tight" aria-busy={isRunning && !found.hasBegun}>
      <div class="row">
        <span class="number" role="status" aria-live={isRunning ? "off" : "polite"}>
          {found.hasBegun ? summaryOf(query, found) : isRunning && "Loading …"}
          {searches && found.hasBegun && `, ${Math.floor(share * 100)} %, ${state}`}
          {!searches && found.hasBegun && isRunning && ", loading …"}
        </span>
        {searches && !found.isRefused && (
          <progress class="record-progress" aria-label="Part that is searched" value={share} />
        )}
        {!isDone && !found.isRefused && (found.hasBegun || !isRunning || searches) && (
          <button type="button" onClick={isRunning ? stop : more}>
            {isRunning ? "Stop" : searches || found.error ? "Continue" : "More"}
          </button>
        )}
        <div class="row end">
          {found.count > 0 && (
            <ExportButton
              query={query}
              start={start}
              found={foundRecords(found.first!, found, start.from === "newest")}
            />
          )}
          {actions}
        </div>
      </div>
      {held.length > 0 && <p class="muted">{held}</p>}
      <RecordList found={found} paths={query.columns} panel={panel(found.records)} />
      {isDone && found.count === 0 && found.problems.length === 0 && <NoRecords query={query} start={start} />}
    </div>
  )
}

function liveState({ error, isRefused, hasBegun, isPartial }: ReturnType<typeof useTail>): string {
  if (error !== undefined) return isRefused ? "stopped" : "not connected"
  return !hasBegun ? "connecting" : isPartial ? "incomplete" : "live"
}

function LiveRecords({ query, actions, panel }: RecordsProps) {
  const [isPaused, setPaused] = useState(false)
  const found = useTail(query, isPaused)
  const { records, topicId } = found
  const start = { from: "newest" } as const
  const state = isPaused ? "paused" : liveState(found)
  return (
    <div class="stack tight" aria-busy={!found.hasBegun && !found.error && !isPaused}>
      <div class="row">
        <Badge tone={state === "live" ? "good" : "warn"}>{state}</Badge>
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? "Resume" : "Pause"}
        </button>
        <span class="number" role="status" aria-live="off">
          {summaryOf(query, found)}
          {found.skipped > 0 && `, ${plural(found.skipped, "offset")} skipped to stay at the end`}
        </span>
        <div class="row end">
          {found.count > 0 && (
            <ExportButton
              query={query}
              start={start}
              found={{ topicId, cursor: cursorAround(records), only: records, count: records.length, lacks: [] }}
            />
          )}
          {actions}
        </div>
      </div>
      <RecordList found={found} paths={query.columns} panel={panel(found.records)} />
      {found.hasBegun && found.count === 0 && found.problems.length === 0 && <NoRecords query={query} start={start} />}
    </div>
  )
}

function NoRecords({ query, start }: { readonly query: RecordQuery; readonly start: Start }) {
  const ottla = useOttla()
  if (start.from === "time" && start.until !== undefined && start.until <= start.time)
    return (
      <Empty title="The end of the time range is not after its start">
        <p>Exchange the two times.</p>
      </Empty>
    )
  if (isSearch(query))
    return (
      <Empty title="No record matches">
        <p>Change the search. Upper and lower case are different.</p>
      </Empty>
    )
  if (start.from === "time" && start.until !== undefined)
    return (
      <Empty title="There are no records between these times">
        <p>Enter an earlier start or a later end.</p>
      </Empty>
    )
  if (start.from === "offset" || start.from === "time")
    return (
      <Empty title={`There are no records from this ${start.from} on`}>
        <p>Enter an earlier {start.from}, or show the newest records.</p>
      </Empty>
    )
  const partition = query.partition !== null && ["-p", query.partition]
  return (
    <Empty title={query.isCommitted ? "There are no committed records" : "There are no records"}>
      <p>This command produces one:</p>
      <Command line={`echo hello | ${ottla(["produce"], [query.topic], [partition])}`} />
    </Empty>
  )
}
