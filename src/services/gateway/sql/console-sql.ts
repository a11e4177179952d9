/** Keeps the SQL texts of one user of the console running between the calls that take their events. */
import type { RegistryClient } from "../../../client/schema/registry-client.js"
import type { SqlEvent, UserSql } from "../../console/shared/sql.js"
import type { Timer } from "../../../core/env/env.js"
import { Problem, tooMany } from "../../../core/http/problem.js"
import type { ServedRun } from "../../query/served-run.js"
import type { Caller } from "../callers/caller.js"
import { loadSqlCode, sqlRunsMax } from "./sql-runs.js"

const waitMs = 2_000
/** A page that was closed sends no more calls. */
const idleMsMax = 30_000
const cellCharactersMax = 500

const missing = (detail: string): Problem =>
  new Problem({ status: 404, slug: "refused", title: "The request is refused", detail })

export function consoleSql(
  { services, sql: runs }: Caller,
  isReadOnly: boolean,
  registry: () => RegistryClient,
): UserSql {
  const { timers, random } = services.env
  const open = new Map<string, { readonly run: ServedRun; readonly timer: Timer }>()
  const stop = (id: string): null => {
    open.get(id)?.run.stop()
    open.get(id)?.timer.cancel()
    open.delete(id)
    return null
  }
  const keep = (id: string, run: ServedRun): void => {
    open.get(id)?.timer.cancel()
    open.set(id, { run, timer: timers.after(idleMsMax, () => stop(id)) })
  }
  return {
    async start(input) {
      if (open.size >= sqlRunsMax) throw tooMany("SQL requests", sqlRunsMax, "stop a query")
      const id = Buffer.from(random.bytes(16)).toString("hex")
      keep(id, await runs.start({ ...input, isReadOnly, registry: registry() }))
      return { id }
    },
    async next({ id }) {
      const { run } = open.get(id) ?? {}
      if (run === undefined) throw missing("the statement no longer runs on this server")
      keep(id, run)
      const [events, { cellText }] = [await run.take(waitMs), await loadSqlCode()]
      if (run.isOver) stop(id)
      return events.map((event): SqlEvent => {
        if (event.type !== "rows") return event
        const rows = event.rows.map((row) => ({
          id: row.id ?? null,
          isDeleted: row.isDeleted,
          cells: Object.entries(row.values).map(([name, value]) => [name, cellText(value, cellCharactersMax)] as const),
        }))
        return { type: "rows", rows }
      })
    },
    stop: async ({ id }) => stop(id),
    async queries() {
      const listed = (await services.runningQueries()?.list())?.map(({ query, state, error = null }) => {
        const { id, topic, text, applicationId: group } = query
        return { id, state, topic, group, text, error }
      })
      return { queries: listed ?? null }
    },
    async terminate({ id }) {
      const service = services.runningQueries()
      if (service === undefined) throw missing("this server has no query service")
      await service.terminate(id)
      return null
    },
  }
}
