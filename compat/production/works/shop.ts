/** Two instances of the example shop share a PostgreSQL. Each order must be counted and reminded exactly once. */
import { until } from "../../../verify/harness/until.js"
import { importFrom } from "../../../verify/promises/releases.js"
import { PostgresServer } from "../../postgres/server.js"
import { patience, repeat, type Work } from "../work.js"

/** The example is a project of its own, so its types are not available here. */
interface ShopModules {
  openDatabase(client: unknown, url: string): Promise<{ store: unknown }>
  placeOrder(store: unknown, order: object): Promise<void>
  createWorkers(client: unknown, store: unknown, options: object): { run(): Promise<unknown> }
}

const rights = [
  ...["orders", "reminders*", "confirmations*", "reports*", "progress", "ottla-*"].flatMap((name) => ["--topic", name]),
  ...["--group", "confirmations", "--group", "reminders", "--group", "reports", "--transactional-id", "ottla-*"],
]

export const shop: Work = {
  async start(context) {
    const { site, watch } = context
    const { openDatabase, placeOrder } = await importFrom<ShopModules>(site.programs.shop, "build/database.js")
    const { createWorkers } = await importFrom<ShopModules>(site.programs.shop, "build/workers.js")
    const server = await PostgresServer.start()
    const login = await site.createUser("shop")
    await site.command("acl", "allow", "shop", "--operation", "all", ...rights)
    for (const topic of ["orders", "reminders", "reports", "progress"]) await site.createTopic(topic, 1)
    const clients = await Promise.all([site.connect(login), site.connect(login)])
    const stores = await Promise.all(clients.map(async (client) => (await openDatabase(client, server.url)).store))
    const mails = { confirmations: 0, reminders: 0 }
    const sendMail = ({ subject }: { subject: string }) =>
      mails[subject.startsWith("We") ? "confirmations" : "reminders"]++
    for (const [index, client] of clients.entries())
      void watch(createWorkers(client, stores[index], { sendMail, reminderDelay: "1s" }).run())
    let placed = 0
    const stop = repeat(context, 1, async (round) => {
      await placeOrder(stores[round % 2], {
        id: `${round}`,
        email: "ann@example.com",
        item: "tea",
        placedAt: new Date(),
      })
      placed++
    })
    return {
      progress: () => mails,
      stop,
      async judge() {
        const customer = async () => (await server.rows("SELECT orders, reminders FROM customers"))[0]!
        await until(
          "all orders have their reminder",
          async () => Number((await customer()).reminders) >= placed,
          patience,
        )
        await Promise.all(clients.map((client) => client.close()))
        const { orders, reminders } = await customer()
        const summary = `${placed} orders placed, ${orders} counted, ${reminders} reminded`
        return { summary, violations: orders === placed && reminders === placed ? [] : [summary] }
      },
    }
  },
}
