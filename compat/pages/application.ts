/**
 * One instance of an application whose pages each follow a key: `application.js BOOTSTRAP TOPIC PORT node|response`.
 *
 * The last argument chooses the form of `serverSentEvents`. An event has the fields of the gateway's records.
 */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { Client, type ConsumerRecord, serverSentEvents } from "../../src/client/index.js"

const [bootstrap, topic, port, form] = process.argv.slice(2) as [string, string, string, string]
const client = new Client({ bootstrap })
const options = {
  heartbeat: "2s",
  data: ({ partition, offset, value }: ConsumerRecord) => ({ partition, offset, valueText: String(value) }),
} as const

/** The session keeps the reasons of all reloads. */
const page = (position: string): string => `<!doctype html>
<script>
  const values = []
  let position
  const events = new EventSource("/events" + location.search + "&from=${position}")
  events.onmessage = ({ data }) => values.push(JSON.parse(data).valueText)
  events.addEventListener("position", ({ lastEventId }) => (position = lastEventId))
  events.addEventListener("reload", ({ data }) => {
    sessionStorage.reloads = (sessionStorage.reloads ?? "") + JSON.parse(data).reason
    location.reload()
  })
</script>`

/** Does what a framework does with a standard Response. */
async function send({ status, headers, body }: Response, response: ServerResponse): Promise<void> {
  response.writeHead(status, Object.fromEntries(headers))
  await pipeline(Readable.fromWeb(body as never), response).catch((error: NodeJS.ErrnoException) => {
    const hasLeft = error.code === "ERR_STREAM_PREMATURE_CLOSE" || error.code === "ERR_STREAM_UNABLE_TO_PIPE"
    if (!hasLeft) throw error
  })
}

async function respond({ url, headers }: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const { pathname, searchParams } = new URL(url!, "http://application")
  const key = searchParams.get("key")
  if (key === null) return response.writeHead(404).end()
  if (pathname === "/")
    return response.setHeader("content-type", "text/html").end(page(await client.position({ topic, key })))
  const follower = client.follow({ topic, key, from: headers["last-event-id"] ?? searchParams.get("from") })
  if (form === "node") return serverSentEvents(follower, response, options)
  return send(await serverSentEvents(follower, options), response)
}

createServer(respond).listen({ host: "127.0.0.1", port: Number(port), backlog: 4096 })
