/** Sends SQL to the HTTP API of a query service, and reads the events of the response. */
import { request as http, type IncomingMessage } from "node:http"
import { request as https, type RequestOptions } from "node:https"
import { defaultRegistry } from "../../command/default-addresses.js"
import { authorizationOf, registryAddresses } from "../../../client/schema/transport.js"
import { requestOptionsOf } from "../../../core/env/node/web-tls.js"
import type { QueryEvent, QuerySettings } from "../../../services/query/contract.js"
import { parseJson } from "../../../core/schema/typed/json.js"
import { numberOfJson } from "../../../streams/sql/numbers.js"
import { parseScript } from "../../../streams/sql/script.js"
import type { Fields } from "../../../streams/sql/values.js"
import { CommandError, exitCodes, UsageError } from "../../command/errors.js"
import { chosenRegistry, passwordAdvice, securityOf } from "../../command/connection/registry.js"
import type { Session } from "../../command/session.js"
import type { Runner } from "./event-printer.js"
import type { QueryFlags } from "./query.js"

/** The server sends a line every 15 seconds. */
const silenceMsMax = 60_000
const probeMsMax = 10_000
const lineCharactersMax = 256 << 20
const exitCodeByStatus: Readonly<Record<number, number>> = { 400: exitCodes.usage, 404: exitCodes.notFound }

interface Server {
  readonly base: string
  options(): Promise<RequestOptions>
}

async function* linesOf(response: IncomingMessage): AsyncGenerator<string> {
  let rest = ""
  for await (const chunk of response.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = chunk.split("\n")
    lines[0] = rest + lines[0]
    rest = lines.pop()!
    if (rest.length > lineCharactersMax) throw new Error("a line of the response is too long")
    // A slow reader of the output is no silence of the server.
    response.socket?.setTimeout(0)
    yield* lines.filter((line) => line !== "")
    response.socket?.setTimeout(silenceMsMax)
  }
  if (rest !== "") yield rest
}

function eventOf(line: string): QueryEvent {
  if (!line.startsWith('{"type":"rows"')) return JSON.parse(line) as QueryEvent
  const { rows } = parseJson(line, numberOfJson) as { rows: { values: Fields; deleted: boolean }[] }
  return { type: "rows", rows: rows.map(({ values, deleted }) => ({ values, isDeleted: deleted, id: undefined })) }
}

async function refusalOf(response: IncomingMessage): Promise<Error> {
  const status = response.statusCode!
  if (status === 401)
    return new Error(`it needs a login. Give --server together with --profile or --command-config. ${passwordAdvice}`)
  if (response.headers["content-type"] !== "application/problem+json") return new Error(`status ${status}`)
  const { detail } = JSON.parse((await linesOf(response).next()).value) as { detail: string }
  return new CommandError(detail, exitCodeByStatus[status])
}

function advice(code: string): string {
  if (code === "ECONNRESET") return ". The connection was lost, so the result is incomplete"
  return /SELF_SIGNED|UNABLE_TO_(GET|VERIFY)/.test(code) ? ". Give its CA with --profile or --command-config" : ""
}

/** Errors: CommandError. */
async function* eventsOf(
  { base, options }: Server,
  sql: string,
  settings: QuerySettings,
  signal: AbortSignal,
): AsyncGenerator<QueryEvent> {
  const all: RequestOptions = { ...(await options()), method: "POST", agent: false, timeout: silenceMsMax, signal }
  const request = (base.startsWith("https:") ? https : http)(`${base}/v1/sql`, all)
  request.on("timeout", () => request.destroy(new Error("it does not respond")))
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on("response", resolve).on("error", reject).end(JSON.stringify({ sql, settings }))
    })
    if (response.statusCode !== 200) throw await refusalOf(response)
    for await (const line of linesOf(response)) {
      const event = eventOf(line)
      yield event
      if (event.type === "done") return
    }
    throw new Error("the response has ended before the statement")
  } catch (error) {
    if (error instanceof CommandError) throw error
    const { code = "", message } = error as NodeJS.ErrnoException
    throw new CommandError(`the server at ${base}: ${message}${advice(code)}`)
  } finally {
    request.destroy()
  }
}

/** Returns why a server that the user has not named cannot be used. */
async function objectionTo(server: Server, { admin }: Session): Promise<string | undefined> {
  const { clusterId } = await admin.describeCluster()
  const found = new Map<unknown, unknown>()
  try {
    for await (const event of eventsOf(server, "SHOW PROPERTIES", {}, AbortSignal.timeout(probeMsMax)))
      if (event.type === "rows") for (const { values } of event.rows) found.set(values.NAME, values.VALUE)
  } catch (error) {
    if (error instanceof CommandError) return error.message
    throw error
  }
  if (found.get("ottla.cluster.id") !== clusterId) return `the server at ${server.base} belongs to another cluster`
  return found.get("ottla.query.service") === "true" ? undefined : `the server at ${server.base} has none`
}

/** Ctrl-C is the normal end only of a statement that follows a topic. */
function follows(sql: string): boolean {
  const last = parseScript(sql).at(-1)!
  return last.kind === "print" || (last.kind === "select" && last.select.emit !== undefined)
}

/** Without --server it tries the address of the registry, because a node of Ottla serves both there. */
export async function remoteRunner(session: Session, flags: QueryFlags): Promise<Runner | undefined> {
  const { server: named } = flags
  if (named !== undefined && !(/^https?:\/\//i.test(named) && URL.canParse(named)))
    throw new UsageError(`--server: give an http or https address, such as ${defaultRegistry}`)
  const {
    url = defaultRegistry,
    properties,
    isTrusted,
  } = chosenRegistry(session.io, named ? { ...flags, registry: named } : flags)
  const security = isTrusted ? await securityOf(session.env, properties) : {}
  const { base, authorization: own } = registryAddresses(url)[0]!
  const options = async (): Promise<RequestOptions> => {
    const authorization = own ?? (await authorizationOf({ url, ...security }))
    const headers = { "content-type": "application/json", ...(authorization && { authorization }) }
    return { ...(security.tls && requestOptionsOf(security.tls)), headers }
  }
  const server: Server = { base, options }
  const objection = named === undefined ? await objectionTo(server, session) : undefined
  if (objection !== undefined) {
    session.say(`note: there is no query service (${objection}), so CREATE ... AS SELECT runs only until Ctrl-C`)
    return undefined
  }
  if (named === undefined) session.say(`statements run in the query service at ${base}`)
  return async (texts, printer, signal) => {
    for (const sql of texts)
      try {
        for await (const event of eventsOf(server, sql, printer.settings, signal)) await printer.emit(event)
      } catch (error) {
        if (!signal.aborted) throw error
        if (!follows(sql)) throw new CommandError("the statement was stopped before its end")
        return printer.emit({ type: "end" })
      }
  }
}
