/**
 * A live dashboard: a page that shows each new record of a topic once, also across restarts of the broker, and stores
 * notes in that topic.
 *
 * A proxy sends `/` to this server, and exactly two paths to the HTTP API. With the whole API, a visitor could delete
 * topics. For nginx and the topic `events`:
 *
 *   location / { proxy_pass http://127.0.0.1:3000; }
 *   location = /api/topics/events/stream { proxy_pass http://127.0.0.1:8082/topics/events/stream; }
 *   location = /api/topics/events/messages { proxy_pass http://127.0.0.1:8082/topics/events/messages; }
 *
 * Each visitor can read all records of this topic, and with the last line store any record in it. So let the proxy
 * check a login, unless the topic is public.
 *
 * The broker needs the address of the page: `ottla.http.allowed.origins=https://dashboard.example.com`. A proxy that
 * forwards the header Host needs `ottla.http.allowed.hosts=dashboard.example.com` instead.
 */
import { createServer, type Server } from "node:http"

const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>Live dashboard</title>
<p id="status">connecting</p>
<form id="form"><input id="note" aria-label="Note" required> <button>Store</button> <output id="result"></output></form>
<ol id="records"></ol>
<script src="dashboard.js"></script>
</html>`

const scriptFor = (topic: string): string => `
const topicUrl = ${JSON.stringify(`api/topics/${topic}`)}
const reconnectMs = 500
const rowsMax = 1000
const element = (id) => document.getElementById(id)
let lastEventId = ""

function follow() {
  const source = new EventSource(topicUrl + "/stream?value=text&last_event_id=" + lastEventId)
  // The first event has the position, so records are not lost even if the page has not received one yet.
  source.addEventListener("position", (event) => {
    lastEventId = event.lastEventId
    element("status").textContent = "live"
  })
  source.addEventListener("record", (event) => {
    lastEventId = event.lastEventId
    const row = document.createElement("li")
    row.textContent = JSON.parse(event.data).valueText ?? "(not text)"
    const list = element("records")
    list.append(row)
    if (list.children.length > rowsMax) list.firstElementChild.remove()
  })
  // Records were deleted before this page has got them, so its rows would have a hole.
  source.addEventListener("reload", () => element("records").replaceChildren())
  // An EventSource reconnects after a lost connection, but not after an error status such as 502 from the proxy.
  source.addEventListener("error", (event) => {
    if (event.data !== undefined) console.error(JSON.parse(event.data).detail)
    element("status").textContent = "connecting"
    if (source.readyState === EventSource.CLOSED) setTimeout(follow, reconnectMs)
  })
}
follow()

element("form").addEventListener("submit", async (event) => {
  event.preventDefault()
  const body = JSON.stringify({ valueText: element("note").value })
  const request = { method: "POST", headers: { "content-type": "application/json" }, body }
  try {
    const response = await fetch(topicUrl + "/messages", request)
    const { detail, remedy = "" } = await response.json()
    element("result").textContent = response.ok ? "stored" : detail + ". " + remedy
  } catch {
    element("result").textContent = "no response; the note appears in the list if it is stored"
  }
})
`

/** Listens on this machine. Port 0 chooses a free port. */
export async function serveDashboard(topic: string, port = 3000): Promise<Server> {
  const files = new Map([
    ["/", { type: "text/html", text: page }],
    ["/dashboard.js", { type: "text/javascript", text: scriptFor(topic) }],
  ])
  const server = createServer((request, response) => {
    const file = files.get(request.url!.split("?")[0]!)
    if (file === undefined) return response.writeHead(404).end()
    response.setHeader("content-security-policy", "default-src 'none'; script-src 'self'; connect-src 'self'")
    return response.writeHead(200, { "content-type": `${file.type}; charset=utf-8` }).end(file.text)
  })
  await new Promise<void>((resolve, reject) => server.once("error", reject).listen(port, "127.0.0.1", resolve))
  return server
}
