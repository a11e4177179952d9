/** Runs a SQL text on the server, and collects its results while they arrive. */
import { useEffect, useRef, useState } from "preact/hooks"
import { Output } from "../../../shared/sql-output.js"
import type { SqlSettings } from "../../../shared/sql.js"
import { call, failureOf, reloadAll } from "../../kit/api.js"

export interface Running {
  readonly output: Output | undefined
  readonly settings: SqlSettings
  setSettings(settings: SqlSettings): void
  run(sql: string): Promise<Output>
  stop(): void
}

export function useRunning(): Running {
  const [{ output }, show] = useState<{ readonly output?: Output }>({})
  const [settings, setSettings] = useState<SqlSettings>({})
  const stopping = useRef<AbortController | undefined>(undefined)
  const stop = (): void => stopping.current?.abort()
  useEffect(() => () => stopping.current?.abort(), [])
  const run = async (sql: string): Promise<Output> => {
    stop()
    stopping.current = new AbortController()
    const { signal } = stopping.current
    const own = new Output()
    const update = (): unknown => stopping.current?.signal === signal && show({ output: own })
    let started: { readonly id: string } | undefined
    try {
      update()
      started = await call("sql.start", { sql, settings })
      while (own.state === "Running") {
        for (const event of await call("sql.next", started, { signal, isPoll: true }))
          if (event.type === "settings") setSettings(event.settings)
          else own.add(event)
        update()
      }
    } catch (error) {
      if (signal.aborted) own.state = "Stopped"
      else own.add({ type: "error", message: failureOf(error).detail })
      update()
      // If this fails too, the server ends the statement after a time.
      if (started) await Promise.allSettled([call("sql.stop", started)])
    }
    reloadAll()
    return own
  }
  return { output, settings, setSettings, run, stop }
}
