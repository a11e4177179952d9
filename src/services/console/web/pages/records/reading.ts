/** Repeats the calls for a list, a search or a live view, and adds up their results. */
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks"
import type { Failure } from "../../../shared/calls.js"
import type { FirstPage } from "../../../shared/record-export.js"
import {
  type Findings,
  furtherProblems,
  type RecordQuery,
  type Remaining,
  type ShownRecord,
  type Start,
  type TailCursor,
} from "../../../shared/records.js"
import { type CallError, call, failureOf } from "../../kit/api.js"
import { isSearch } from "./view.js"

export interface Found extends Findings {
  /** Including the records that the page has dropped. */
  readonly count: number
  readonly error?: Failure | undefined
  /** The same call would fail again. */
  readonly isRefused?: boolean
  /** The first call has returned. */
  readonly hasBegun: boolean
}

const nothing: Found = {
  records: [],
  count: 0,
  scannedRecords: 0,
  scannedBytes: 0,
  failedRecords: 0,
  firstFailure: null,
  problems: [],
  hasBegun: false,
}

/** Records that the page keeps. */
const listRecordsMax = 10_000
const liveRecordsMax = 1000
const problemsMax = 20
/** Records after which reading waits for the user. */
const steps = { list: 100, search: 1000 }

const limited = (problems: readonly string[]): readonly string[] =>
  problems.length > problemsMax ? [...new Set([...problems.slice(0, problemsMax), furtherProblems])] : problems

const added = (before: Found, page: Findings, records: readonly ShownRecord[]): Found => ({
  records,
  count: before.count + page.records.length,
  scannedRecords: before.scannedRecords + page.scannedRecords,
  scannedBytes: before.scannedBytes + page.scannedBytes,
  failedRecords: before.failedRecords + page.failedRecords,
  firstFailure: before.firstFailure ?? page.firstFailure,
  problems: limited([...new Set([...before.problems, ...page.problems])]),
  hasBegun: true,
})

const failure = (error: CallError) => ({ error: failureOf(error), isRefused: error.status > 0 && error.status < 429 })

export const offsetsIn = (cursor: readonly Remaining[] | null): number =>
  (cursor ?? []).reduce((sum, [, start, end]) => sum + end - start, 0)

export interface Listed extends Found {
  readonly cursor: readonly Remaining[] | null
  readonly first: FirstPage | null
}

/** The component needs a new key for another query. */
export function useList(query: RecordQuery, start: Start) {
  const step = isSearch(query) ? steps.search : steps.list
  const [found, setFound] = useState<Listed>({ ...nothing, cursor: null, first: null })
  /** The count at which reading ends. 0: it is stopped. */
  const [wanted, setWanted] = useState(step)
  const isRunning = found.count < wanted && found.cursor?.length !== 0
  const latest = useRef(found)
  useLayoutEffect(() => {
    const leaving = new AbortController()
    const { signal } = leaving
    const read = async () => {
      while (latest.current.count < wanted && latest.current.cursor?.length !== 0) {
        const before = latest.current
        const { cursor, first } = before
        const input = { ...query, start, cursor, topicId: first?.topicId, limit: wanted - before.count }
        const page = await call("records.read", input, { signal })
        if (signal.aborted) return
        const sum = added(before, page, [...before.records, ...page.records].slice(-listRecordsMax))
        setFound((latest.current = { ...sum, cursor: page.cursor, first: first ?? page }))
      }
    }
    read().catch((error) => {
      if (signal.aborted) return
      setFound({ ...latest.current, ...failure(error) })
      setWanted(0)
    })
    return () => leaving.abort()
  }, [wanted])
  return { found, isRunning, stop: () => setWanted(0), more: () => setWanted(found.count + step) }
}

interface Tailed extends Found {
  readonly skipped: number
  readonly isPartial: boolean
  /** Of the first call. */
  readonly topicId?: string
}

/** The pause after a call is a multiple of its time in the server. A search may use more of it than a plain view. */
const pause = { msMin: 1000, msMax: 10_000, factor: 100, searchFactor: 4 }

/** The component needs a new key for another query. It makes no calls while the tab is hidden. */
export function useTail(query: RecordQuery, isPaused: boolean) {
  const [found, setFound] = useState<Tailed>({ ...nothing, skipped: 0, isPartial: false })
  const cursor = useRef<TailCursor | null>(null)
  useEffect(() => {
    if (isPaused) return
    const leaving = new AbortController()
    const { signal } = leaving
    let timer: number | undefined
    let lastWorkMs = 0
    const read = async () => {
      const isPoll = cursor.current !== null
      const page = await call("records.tail", { ...query, cursor: cursor.current }, { signal, isPoll })
      if (signal.aborted) return
      cursor.current = page.cursor
      setFound((before) => ({
        ...added(before, page, [...page.records, ...before.records].slice(0, liveRecordsMax)),
        topicId: before.topicId ?? page.topicId,
        skipped: before.skipped + page.skipped,
        isPartial: page.problems.length > 0,
      }))
      // One slow call does not lengthen the pause.
      later(Math.min(lastWorkMs, page.workMs) * (isSearch(query) ? pause.searchFactor : pause.factor))
      lastWorkMs = page.workMs
    }
    const failed = (error: CallError) => {
      if (signal.aborted) return
      setFound((before) => ({ ...before, ...failure(error) }))
      if (!failure(error).isRefused) later(pause.msMin * 3)
    }
    const later = (ms: number) => {
      const next = () => (document.hidden ? later(0) : read().catch(failed))
      timer = setTimeout(next, Math.min(pause.msMax, Math.max(pause.msMin, ms)))
    }
    read().catch(failed)
    return () => {
      leaving.abort()
      clearTimeout(timer)
    }
  }, [isPaused])
  return found
}
