/**
 * Installs `examples/shop` outside the checkout, runs its tests, sends it invalid records, and replaces its instances
 * under load.
 *
 * The broker has its default settings. The mails in the logs of the instances show when each order was handled.
 * Some orders have an open page, whose script runs in this process.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { runInNewContext } from "node:vm"
import { Client } from "../../src/client/index.js"
import { declinedLine } from "../../src/client/queue/undecodable-jobs.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually, until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { EventSource } from "../pages/event-source.js"
import { PostgresServer } from "../postgres/server.js"
import { RestartableBroker } from "../restartable-broker.js"
import { expect, expectEqual, freePort, start, temporaryDirectory } from "../work.js"
import { installPacked, runScript } from "./packed.js"

const replacements = 20
const orderEveryMs = 50
const ordersPerPage = 5
/** A member learns of a partition with its next heartbeat, after up to 5 s, and the broker assigns once a second. */
const waitMsMax = 8_000
const reminderDelayMs = 3_000
/** For the last mails and counts. */
export const settleMs = 60_000

interface Order {
  readonly sentMs: number
  readonly confirmedMs: number[]
  readonly remindedMs: number[]
}

interface Instance {
  readonly tool: RunningTool
  readonly url: string
}

interface Page {
  readonly id: number
  readonly events: EventSource
  readonly shown: { textContent: string }
}

const emailOf = (id: number): string => `customer${id % 100}@example.com`

async function readinessOf(url: string): Promise<{ ready: boolean; parts: { state: string }[] }> {
  return (await fetch(`${url}/ready`)).json() as never
}

export class Deployment {
  /** By id. */
  readonly orders: Order[] = []
  /** The ready instances, oldest first. */
  readonly serving: Instance[] = []
  readonly warnings: string[] = []
  readonly pages: Page[] = []
  readonly #started: RunningTool[] = []
  #request: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly project: string,
    readonly bootstrap: string,
    private readonly databaseUrl: string,
  ) {}

  /** `build`: the folder of the compiled shop. */
  async add(build = "build"): Promise<Instance> {
    const port = await freePort()
    const env = {
      BOOTSTRAP: this.bootstrap,
      DATABASE_URL: this.databaseUrl,
      PORT: `${port}`,
      REMINDER_DELAY: `${reminderDelayMs}ms`,
    }
    const child = start(process.execPath, [`${build}/main.js`], { cwd: this.project, env })
    const tool = new RunningTool(`instance ${this.#started.length + 1}`, child)
    this.#started.push(tool)
    tool.onLine((line, stream) => (stream === "stdout" ? this.#read(line) : this.warnings.push(line)))
    const url = `http://127.0.0.1:${port}`
    await tool.until("it is ready", async () => (await readinessOf(url).catch(() => undefined))?.ready)
    this.serving.push({ tool, url })
    return this.serving.at(-1)!
  }

  /** Like a load balancer, it first stops sending requests to the instance. */
  async remove(instance = this.serving[0]!): Promise<void> {
    const { tool } = this.serving.splice(this.serving.indexOf(instance), 1)[0]!
    await this.#request
    const code = await tool.end("SIGTERM")
    expect(code === 0, `${tool.name} ended with ${code ?? tool.child.signalCode}:\n${tool.lastLines}`)
  }

  newOrder(): number {
    return this.orders.push({ sentMs: Date.now(), confirmedMs: [], remindedMs: [] }) - 1
  }

  async place(id: number): Promise<void> {
    const { url, tool } = this.serving[id % this.serving.length]!
    const body = JSON.stringify({ id: `${id}`, email: emailOf(id), item: "tea" })
    const answer = fetch(`${url}/orders`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body,
    }).then(
      async (response) => `${response.status} ${await response.text()}`,
      (error: Error) => `${error.cause ?? error}\n${tool.lastLines}`,
    )
    this.#request = answer
    expectEqual(await answer, `202 {"id":"${id}"}`, `the response of ${tool.name}`)
  }

  /** The page connects to the oldest instance, which is the next one to be replaced. */
  async openPage(id: number): Promise<void> {
    const [pathname, search] = [`/orders/${id}`, `?email=${emailOf(id)}`]
    const loaded = fetch(this.serving.at(-1)!.url + pathname + search).then((response) => response.text())
    this.#request = loaded
    const script = /<script>(.*)<\/script>/s.exec(await loaded)?.[1]
    expect(script !== undefined, `the page of order ${id}: ${await loaded}`)
    const shown = { textContent: "" }
    const { pages, serving } = this
    runInNewContext(script, {
      document: { getElementById: () => shown },
      location: { pathname, search, reload: () => this.warnings.push(`the page of order ${id} was told to reload`) },
      EventSource: class extends EventSource {
        constructor(path: string) {
          super(() => serving[0]!.url + path)
          pages.push({ id, events: this, shown })
        }
      },
    })
  }

  /** A new group waits for further members before it assigns partitions, and each new instance extends that wait. */
  async untilAllWork(): Promise<void> {
    // The first part is the relay, which works in only one instance.
    for (const { url, tool } of this.serving)
      await tool.until("it works", async () =>
        (await readinessOf(url)).parts.slice(1).every(({ state }) => state === "working"),
      )
  }

  async kill(): Promise<void> {
    for (const { events } of this.pages) events.close()
    for (const tool of this.#started) await tool.kill()
  }

  #read(line: string): void {
    const { level, time, msg, subject } = JSON.parse(line) as {
      level: number
      time: number
      msg: string
      subject: string
    }
    if (level >= 40) this.warnings.push(msg)
    if (msg !== "mail" || subject.startsWith("Orders of")) return
    const order = this.orders[Number(subject.split(" ").at(-1))]!
    order[subject.startsWith("We have") ? "confirmedMs" : "remindedMs"].push(time)
  }
}

async function replaceUnderLoad(deployment: Deployment): Promise<void> {
  let isOver = false
  const order = async (id: number): Promise<void> => {
    await deployment.place(id)
    if (id % ordersPerPage === 0) await deployment.openPage(id)
  }
  const load = async (): Promise<void> => {
    while (!isOver) await Promise.all([order(deployment.newOrder()), sleep(orderEveryMs)])
  }
  const replace = async (): Promise<void> => {
    for (let round = 0; round < replacements && !isOver; round++) {
      await deployment.add()
      await deployment.remove()
    }
  }
  await Promise.all([load, replace].map((work) => work().finally(() => (isOver = true))))
}

export async function expectCounts({ url, tool }: Instance, count: number): Promise<void> {
  const response = await fetch(`${url}/orders-per-minute`)
  const minutes = (await response.json()) as { orders: number }[]
  expect(response.ok, JSON.stringify(minutes))
  const sum = minutes.reduce((sum, { orders }) => sum + orders, 0)
  expectEqual(sum, count, `the sum of the minutes of ${tool.name}`)
}

/** Each reader must set such a record aside, and its instance must go on. */
async function sendInvalidRecords({ bootstrap, serving }: Deployment): Promise<void> {
  await using client = new Client({ bootstrap, logger: {} })
  await client.producer().sendAll(["orders", "reminders"].map((topic) => ({ topic, value: "not json" })))
  // A queue leaves its job to other workers for 15 minutes, and stores the dead letter only then.
  const isDeclined = () => serving.some(({ tool }) => tool.lastLines.includes(declinedLine))
  await until("a worker of reminders has declined its job", isDeclined, { withinMs: settleMs })
  for (const group of ["confirmations", "statistics"]) {
    const letters = client.consumer({
      topics: [`${group}.dead-letters`],
      from: "earliest",
      isolationLevel: "read_committed",
    })
    const values: string[] = []
    await until(
      `${group} has a dead letter`,
      async () => {
        for (const { tool } of serving)
          expect(tool.child.exitCode === null, `${tool.name} has ended:\n${tool.lastLines}`)
        return values.push(...(await letters.poll({ timeout: "200ms" })).map(({ value }) => String(value))) > 0
      },
      { withinMs: settleMs },
    )
    expectEqual(values, ["not json"], `the dead letters of ${group}`)
  }
}

/** Closes the pages, and returns how often they have connected again. */
async function expectAllSteps({ pages, warnings }: Deployment): Promise<number> {
  const lacking = () => pages.filter(({ shown }) => shown.textContent !== "placed, confirmed, reminded")
  const lineOf = ({ id, shown, events }: Page) => `order ${id}: ${shown.textContent} ${events.refusal ?? ""}`
  const state = () => [...lacking().map(lineOf), ...warnings].join("\n")
  await until("each page shows all steps", () => lacking().length === 0, { withinMs: settleMs, state })
  for (const { events } of pages) events.close()
  return pages.reduce((sum, { events }) => sum + events.streams - 1, 0)
}

async function deploy(deployment: Deployment): Promise<string> {
  const { orders, serving, warnings } = deployment
  const idsOf = (matches: (order: Order) => boolean) => orders.flatMap((order, id) => (matches(order) ? [id] : []))
  await Promise.all([deployment.add(), deployment.add()])
  await deployment.untilAllWork()
  await sendInvalidRecords(deployment)
  await replaceUnderLoad(deployment)

  const lacking = () => idsOf(({ confirmedMs, remindedMs }) => confirmedMs.length === 0 || remindedMs.length === 0)
  const state = () => `not ${lacking()}\n${warnings.join("\n")}`
  await until("each order has both mails", () => lacking().length === 0, { withinMs: settleMs, state })
  for (const instance of serving)
    await eventually("all orders are counted", () => expectCounts(instance, orders.length), { withinMs: settleMs })
  const returns = await expectAllSteps(deployment)
  while (serving.length > 0) await deployment.remove()

  const waitMs = ({ sentMs, confirmedMs }: Order) => confirmedMs[0]! - sentMs
  const longestMs = Math.max(...orders.map(waitMs))
  const earlyMs = ({ confirmedMs, remindedMs }: Order) => confirmedMs[0]! + reminderDelayMs - remindedMs[0]!
  const faults = Object.entries({
    "were confirmed twice": idsOf(({ confirmedMs }) => confirmedMs.length > 1),
    "had two reminders": idsOf(({ remindedMs }) => remindedMs.length > 1),
    [`had a reminder up to ${Math.max(...orders.map(earlyMs))} ms early`]: idsOf((order) => earlyMs(order) > 0),
    "waited too long": idsOf((order) => waitMs(order) > waitMsMax),
  }).flatMap(([fault, ids]) => (ids.length === 0 ? [] : [`these orders ${fault}: ${ids}`]))
  expect(faults.length === 0, [`longest wait ${longestMs} ms`, ...faults, ...new Set(warnings)].join("\n"))
  const summary = `${orders.length} orders over ${replacements} replacements, each confirmed, reminded and counted once; longest wait ${longestMs} ms`
  const ofPages = `${deployment.pages.length} pages show all steps, after ${returns} reconnections`
  return [`${summary}; ${ofPages}`, ...new Set(warnings)].join("\n")
}

/** Returns the folder of a copy of the shop, in which these scripts have run. */
export async function installShop(...scripts: string[]): Promise<string> {
  const project = temporaryDirectory("shop")
  await installPacked("examples/shop", project)
  for (const script of scripts) await runScript(project, script)
  return project
}

export const shop: Check = {
  name: "shop",
  about: "the packed package",
  needsBroker: false,
  async run({ against }) {
    const project = await installShop("build", "test")
    const broker = await RestartableBroker.start({ against, brokerSettings: {} })
    await using database = await PostgresServer.start()
    const deployment = new Deployment(project, broker.bootstrap, database.url)
    return await broker.during(() => deploy(deployment).finally(() => deployment.kill()))
  },
}
