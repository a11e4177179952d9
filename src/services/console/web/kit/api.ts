/** Sends calls to the server, and keeps their results up to date while a page shows them. */
import { useCallback, useEffect, useLayoutEffect, useState } from "preact/hooks"
import { type Calls, type Failure, pollHeader, workHeader } from "../../shared/calls.js"

export type CallName = keyof Calls
export type InputOf<N extends CallName> = Calls[N]["input"]
export type OutputOf<N extends CallName> = Calls[N]["output"]

export class CallError extends Error {
  constructor(
    readonly failure: Failure,
    /** 0: there was no response. */
    readonly status: number,
  ) {
    super(failure.detail)
  }
}

export const failureOf = (error: unknown): Failure =>
  error instanceof CallError ? error.failure : { detail: error instanceof Error ? error.message : String(error) }

export interface CallOptions {
  readonly signal?: AbortSignal
  /** A timer has started the call, not the user. */
  readonly isPoll?: boolean
}

const events = new EventTarget()

function on(name: "changed" | "logged-out", listener: () => void): () => void {
  events.addEventListener(name, listener)
  return () => events.removeEventListener(name, listener)
}

export const whenLoggedOut = (listener: () => void) => on("logged-out", listener)
export const whenChanged = (listener: () => void) => on("changed", listener)

async function send(name: CallName, input: unknown, { signal, isPoll }: CallOptions) {
  const headers = { "content-type": "application/json", ...(isPoll && { [pollHeader]: "1" }) }
  const request = { method: "POST", headers, body: JSON.stringify(input), signal: signal ?? null }
  const response = await fetch(`console/api/${name}`, request).catch(() => {
    throw new CallError({ detail: "the server of the console does not respond" }, 0)
  })
  const body: unknown = await response.json().catch(() => undefined)
  if (response.ok && body !== undefined) return { body, workMs: Number(response.headers.get(workHeader)) }
  if (response.status === 401 && !name.startsWith("session.")) events.dispatchEvent(new Event("logged-out"))
  const isFailure = typeof (body as Failure | undefined)?.detail === "string"
  const failure = isFailure ? (body as Failure) : { detail: `the response has status ${response.status} and no data` }
  throw new CallError(failure, response.status)
}

/** Errors: CallError, also after `signal` has aborted the call. */
export const call = async <N extends CallName>(name: N, input: InputOf<N>, options: CallOptions = {}) =>
  (await send(name, input, options)).body as OutputOf<N>

export interface Result<T> {
  /** After an error it is the last good result, if there is one. */
  readonly data: T | undefined
  readonly error: Failure | undefined
  reload(): void
}

/** The last results by call and input, so that a page that was open before appears at once. */
const lastResults = new Map<string, unknown>()
const lastResultsMax = 50

function remember(key: string, data: unknown): void {
  lastResults.delete(key)
  lastResults.set(key, data)
  if (lastResults.size > lastResultsMax) lastResults.delete(lastResults.keys().next().value!)
}

/** Loads all shown results again, after a change. */
export function reloadAll(): void {
  lastResults.clear()
  events.dispatchEvent(new Event("changed"))
}

/**
 * The pause after a call is this many times its duration in the server, so that large clusters get fewer calls. The
 * shortest of the last three calls counts, because a single one may have waited for a connection.
 */
const pauseFactor = 400
const pauseMsMax = 60_000
const retryMs = 3000

/** The usual `everyMs` of a page. */
export const refreshMs = 5000

/** A preview waits this long for the next key. */
const typingMs = 200

/**
 * The result of a call. With `everyMs`, the call is repeated while the tab is visible. It is also repeated while the
 * server or the cluster is not available. `input` undefined: there is no call.
 */
export const useCall = <N extends CallName>(name: N, input: InputOf<N> | undefined, everyMs?: number) =>
  useResult(name, input, everyMs, false)

/** For what the user confirms: the result is never an earlier one, and changes only with the input. */
export const useFixedCall = <N extends CallName>(name: N, input: InputOf<N> | undefined) =>
  useResult(name, input, undefined, true)

function useResult<N extends CallName>(
  name: N,
  input: InputOf<N> | undefined,
  everyMs: number | undefined,
  isFixed: boolean,
) {
  const body = JSON.stringify(input)
  const key = `${name} ${body}`
  const [state, setState] = useState<{ key: string; data?: unknown; error?: Failure }>()
  const [round, setRound] = useState(0)
  const reload = useCallback(() => setRound((count) => count + 1), [])
  useEffect(() => (isFixed ? undefined : on("changed", reload)), [reload, isFixed])
  // An ordinary effect would start the call only after the browser has drawn the page.
  useLayoutEffect(() => {
    if (body === undefined) return
    const leaving = new AbortController()
    const { signal } = leaving
    let timer: number | undefined
    let lastWorkMs = [0, 0, 0]
    const later = (pauseMs: number) => {
      timer = setTimeout(() => {
        if (!document.hidden) return load(true)
        return document.addEventListener("visibilitychange", () => load(true), { once: true, signal })
      }, pauseMs)
    }
    const load = async (isPoll: boolean): Promise<void> => {
      try {
        const { body: data, workMs } = await send(name, JSON.parse(body), { signal, isPoll })
        if (signal.aborted) return
        if (!isFixed) remember(key, data)
        setState({ key, data })
        lastWorkMs = [...lastWorkMs.slice(1), workMs]
        const pauseMs = Math.min(pauseMsMax, Math.min(...lastWorkMs) * pauseFactor)
        if (everyMs !== undefined) later(Math.max(everyMs, pauseMs))
      } catch (error) {
        if (signal.aborted) return
        const { status } = error as CallError
        const isPassing = status === 0 || status >= 429
        if (!isPassing) lastResults.delete(key)
        // A page that lost its data in an outage would also lose what the user has typed into it.
        const dataOf = (shown: typeof state) => (isPassing && shown?.key === key ? shown.data : lastResults.get(key))
        setState((shown) => ({ key, data: dataOf(shown), error: failureOf(error) }))
        if (isPassing || (everyMs !== undefined && status === 404)) later(retryMs)
      }
    }
    if (isFixed && state !== undefined) timer = setTimeout(() => load(false), typingMs)
    else void load(false)
    return () => {
      leaving.abort()
      clearTimeout(timer)
      if (isFixed) setState({ key: "" })
    }
  }, [name, body, key, everyMs, round])
  const { data, error } = state?.key === key ? state : { data: lastResults.get(key), error: undefined }
  return { data, error, reload } as Result<OutputOf<N>>
}
