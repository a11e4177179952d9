import assert from "node:assert/strict"
import type { AddressInfo } from "node:net"
import { runInNewContext } from "node:vm"
import { createBroker } from "ottla/testing"
import { serveDashboard } from "./live-dashboard.js"
import { test } from "./test-runner.js"

const origin = "https://dashboard.example.com"

/** The parts of an element and of an EventSource that the page uses. */
class Target {
  textContent = ""
  value = ""
  readonly children: Target[] = []
  readonly #listeners = new Map<string, (event: object) => unknown>()
  append = (child: Target) => this.children.push(child)
  addEventListener = (name: string, listener: (event: object) => unknown) => this.#listeners.set(name, listener)
  dispatch = (name: string, event: object = {}) => this.#listeners.get(name)?.(event)
}

/** Runs the script of the page as if a proxy served it at `origin`. The test decides when its timers run. */
async function openPage(apiUrl: string) {
  const server = await serveDashboard("events", 0)
  const script = await (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/dashboard.js`)).text()
  server.close()
  server.closeAllConnections()
  const elements = {
    status: new Target(),
    form: new Target(),
    note: new Target(),
    result: new Target(),
    records: new Target(),
  }
  const proxy = (path: string, { headers, ...rest }: RequestInit) =>
    fetch(path.replace(/^api/, apiUrl), { ...rest, headers: { ...headers, origin } })
  const timers: (() => void)[] = []
  let failWith502 = () => {}
  class EventSource extends Target {
    static readonly CLOSED = 2
    readyState = 1
    constructor(path: string) {
      super()
      const cut = new AbortController()
      failWith502 = () => {
        cut.abort()
        this.readyState = EventSource.CLOSED
        this.dispatch("error")
      }
      this.#read(path, cut.signal).catch(() => {})
    }
    async #read(path: string, signal: AbortSignal): Promise<void> {
      let rest = ""
      for await (const text of (await proxy(path, { signal })).body!.pipeThrough(new TextDecoderStream())) {
        const blocks = (rest + text).split("\n\n")
        rest = blocks.pop()!
        for (const block of blocks) {
          const fields = Object.fromEntries([...block.matchAll(/^(\w+): (.*)$/gm)].map((match) => match.slice(1)))
          this.dispatch(fields.event, { data: fields.data, lastEventId: fields.id })
        }
      }
    }
  }
  const document = { getElementById: (id: keyof typeof elements) => elements[id], createElement: () => new Target() }
  runInNewContext(script, { document, EventSource, fetch: proxy, setTimeout: (run: () => void) => timers.push(run) })
  return { ...elements, failWith502: () => failWith502(), runTimer: () => timers.shift()!() }
}

test("the dashboard shows each record once, also those from a failure of the proxy, and stores a note", async () => {
  const settings = { "ottla.http.allowed.origins": origin }
  await using broker = await createBroker({ http: true, settings, topics: { events: 3 } })
  const page = await openPage(broker.httpUrl)
  const rows = () => page.records.children.map(({ textContent }) => textContent)
  await broker.until.is("the page is live", () => page.status.textContent === "live", { timeout: "3m" })
  for (const value of ["before the first record", "after the first record"]) {
    page.failWith502()
    await broker.produce("events", { value })
    page.runTimer()
    await broker.until.is("the page shows the record", () => rows().includes(value), { timeout: "3m" })
  }
  page.note.value = "a note"
  await page.form.dispatch("submit", { preventDefault() {} })
  assert.equal(page.result.textContent, "stored")
  await broker.until.is("the page shows the note", () => rows().includes("a note"), { timeout: "3m" })
  assert.deepEqual(rows(), ["before the first record", "after the first record", "a note"])
  page.failWith502()
})
