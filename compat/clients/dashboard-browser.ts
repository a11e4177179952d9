/**
 * Tests the dashboard example in Chromium behind nginx, while the broker is killed and started again.
 *
 * nginx has its default settings, and one host name for each kind of proxy.
 */
import type { AddressInfo } from "node:net"
import { serveDashboard } from "../../examples/live-dashboard.js"
import { Client } from "../../src/client/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { type Browser, launchChromium, type Page, playwright } from "../chromium.js"
import { startNginx } from "../nginx.js"
import { expectEqual, freePort, temporaryDirectory } from "../work.js"

const topic = "events"

export const dashboardBrowser: Check = {
  name: "dashboard-browser",
  about: `Chromium, nginx, ${playwright}`,
  needsBroker: false,
  async run({ against }) {
    if (against === "kafka") return "Apache Kafka has no HTTP API"
    const [port, apiPort, proxyPort] = [await freePort(), await freePort(), await freePort()]
    const originOf = (name: string): string => `http://${name}.test:${proxyPort}`
    const settings = {
      "ottla.http.listeners": `http://127.0.0.1:${apiPort}`,
      "ottla.http.allowed.hosts": "forwarded.test",
      "ottla.http.allowed.origins": `${originOf("replaced")},${originOf("allowed")}`,
    }
    const options = { port, dataDirectory: temporaryDirectory("dashboard"), settings }
    const closers: (() => unknown)[] = []
    try {
      let broker = await BrokerProcess.start(options)
      closers.push(() => broker.kill())
      const client = new Client({ bootstrap: broker.bootstrap, logger: {} })
      closers.push(() => client.close())
      await client.admin().createTopics([{ name: topic, partitions: 3 }])
      const server = await serveDashboard(topic, 0)
      closers.push(() => server.close().closeAllConnections())
      closers.push(await startProxies(proxyPort, (server.address() as AddressInfo).port, apiPort))
      const browser = await launchChromium()
      closers.push(() => browser.close())

      const pages = [
        await openDashboard(browser, originOf("replaced")),
        await openDashboard(browser, originOf("forwarded")),
      ]
      const producer = client.producer()
      const values: string[] = []
      const send = (): Promise<unknown> => {
        const value = `<b>${values.length}</b>`
        return producer.send({ topic, value, partition: values.push(value) % 3 })
      }
      // At the first kill the pages have not received a record yet.
      for (const countBefore of [0, 20]) {
        const sent = Array.from({ length: countBefore }, send)
        await sent[0]
        await broker.kill()
        for (const each of pages) each.badGateways = 0
        await until("each page gets status 502", () => {
          sent.push(send())
          return pages.every(({ badGateways }) => badGateways > 0)
        })
        if (countBefore === 0) {
          // Without the HTTP API, the pages cannot connect before the records are stored.
          broker = await BrokerProcess.start({ ...options, settings: { "ottla.http.listeners": "" } })
          await Promise.all(sent)
          await broker.kill()
        }
        broker = await BrokerProcess.start(options)
        await Promise.all(sent)
        for (const { page } of pages) await untilRows(page, values)
      }
      for (const [index, { page }] of pages.entries()) {
        values.push(`note ${index}`)
        await page.fill("#note", values.at(-1)!)
        await page.click("button")
        await until("the page has a result", async () => (await textOf(page, "result")) !== "")
        expectEqual(await textOf(page, "result"), "stored", "the result of a POST")
      }
      await checkOtherOrigins(browser, originOf)
      values.push("from allowed")
      for (const { page } of pages) await untilRows(page, values)
      return `2 kinds of proxy, 2 failures with status 502: each page shows ${values.length} records once; only allowed origins get access`
    } finally {
      for (const close of closers.reverse()) await close()
    }
  },
}

/** Errors: Skip. */
/** Returns a function that stops it. */
function startProxies(port: number, pagePort: number, apiPort: number): Promise<() => unknown> {
  const server = (names: string, more: string): string => `server {
    listen 127.0.0.1:${port};
    server_name ${names};
    location / { proxy_pass http://127.0.0.1:${pagePort}; }
    location /api/ { proxy_pass http://127.0.0.1:${apiPort}/; ${more} }
    location /blank { default_type text/html; return 200 ""; }
  }`
  const servers = `server { listen 127.0.0.1:${port} default_server; return 421; }
    ${server("replaced.test allowed.test other.test", "")}
    ${server("forwarded.test unknown.test", "proxy_set_header Host $http_host;")}`
  return startNginx(port, servers)
}

const textOf = (page: Page, id: string): Promise<string> =>
  page.evaluate(`document.getElementById("${id}").textContent`)

async function openDashboard(browser: Browser, origin: string): Promise<{ page: Page; badGateways: number }> {
  const opened = { page: await browser.newPage(), badGateways: 0 }
  opened.page.on("response", (response) => {
    if (response.status() === 502) opened.badGateways++
  })
  await opened.page.goto(origin)
  await until(`${origin} is live`, async () => (await textOf(opened.page, "status")) === "live")
  return opened
}

async function untilRows(page: Page, values: readonly string[]): Promise<void> {
  const rows = (): Promise<string[]> =>
    page.evaluate('[...document.querySelectorAll("li")].map((row) => row.textContent)')
  await until(`the page shows ${values.length} records`, async () => (await rows()).length >= values.length)
  expectEqual((await rows()).sort(), [...values].sort(), "the records of the page")
}

/** Only the allowed page stores a record: "from allowed". */
async function checkOtherOrigins(browser: Browser, originOf: (name: string) => string): Promise<void> {
  const page = await browser.newPage()
  const url = `${originOf("forwarded")}/api/topics/${topic}`
  const attempts = async (name: string): Promise<unknown> => {
    await page.goto(`${originOf(name)}/blank`)
    return page.evaluate(`(async () => {
      const body = '{"valueText":"from ${name}"}'
      const headers = { "content-type": "application/json", "idempotency-key": "${name}", authorization: "Bearer a" }
      const post = (body) => fetch("${url}/messages", { method: "POST", headers, body, credentials: "include" })
        .then((response) => response.status + " " + response.headers.get("idempotency-replayed"), () => "refused")
      const source = new EventSource("${url}/stream")
      const events = []
      await new Promise((resolve) => {
        source.onopen = () => events.push("open")
        source.onerror = () => resolve(events.push("refused"))
        source.addEventListener("position", () => resolve(events.push("position")))
      })
      source.close()
      return [await post(body), await post(body), await post("{"), ...events]
    })()`)
  }
  expectEqual(await attempts("other"), Array(4).fill("refused"), "requests of a page of another origin")
  // A browser sends this request without a preflight.
  await page.evaluate(
    `fetch("${url}/messages", { method: "POST", mode: "no-cors", body: new Blob(["{}"]) }).catch(String)`,
  )
  expectEqual(
    await attempts("allowed"),
    ["200 null", "200 true", "400 null", "open", "position"],
    "requests of an allowed page",
  )
  expectEqual(
    (await page.goto(`${originOf("unknown")}/api/topics`)).status(),
    403,
    "the status for an unknown host name",
  )
}
