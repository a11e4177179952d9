/** Starts `ottla query-service`, and sends SQL to it or to a broker. */
import { readFileSync } from "node:fs"
import { type IncomingMessage, request } from "node:http"
import { text } from "node:stream/consumers"
import { readyLine, startOttla } from "./broker-process.js"
import type { RunningTool } from "./running-tool.js"

export interface SqlAnswer {
  readonly rows: Record<string, unknown>[]
  readonly notes: string[]
}

export async function startQueryService(
  bootstrap: string,
  port: number,
  flags: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<RunningTool> {
  const args = ["query-service", "-b", bootstrap, "--listen", `127.0.0.1:${port}`, ...flags]
  const service = startOttla(args, { env: { ...process.env, ...variables } })
  await service.printed(readyLine)
  return service
}

/** The processes of its queries. Only on Linux. */
export const queryPids = ({ pid }: RunningTool): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number)

/** `login` is user:password. Errors: throws unless the last event is `done`. */
export async function askSql(port: number, sql: string, login?: string): Promise<SqlAnswer> {
  const headers = { "content-type": "application/json" }
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request({ host: "127.0.0.1", port, path: "/sql", method: "POST", headers, auth: login }, resolve)
      .on("error", reject)
      .end(JSON.stringify({ sql })),
  )
  const lines = (await text(response)).split("\n").filter(Boolean)
  const events: { type: string; message: string; rows?: { values: Record<string, unknown> }[] }[] = lines.map((line) =>
    JSON.parse(line),
  )
  if (events.at(-1)?.type !== "done") throw new Error(`status ${response.statusCode}: ${lines.at(-1)}`)
  return {
    rows: events.flatMap(({ rows = [] }) => rows.map(({ values }) => values)),
    notes: events.filter(({ type }) => type === "note").map(({ message }) => message),
  }
}
