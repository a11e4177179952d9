/**
 * Compiles the lines that the manual gives for each driver, and runs them through PgBouncer.
 *
 * Each driver gets a rollback, a failing, a late and a hanging handler, and a connection that ends inside a handler.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { installPackage } from "../clients/packed.js"
import { expect, expectEqual, repository, run, runOk, tail, temporaryDirectory } from "../work.js"
import { PostgresServer } from "./server.js"

export const driverPackages = `pg@8 @types/pg@8 postgres@4.4.0 drizzle-orm@0.45.4 kysely@0.29.10
  prisma@7 @prisma/client@7 @prisma/adapter-pg@7`.split(/\s+/)

const prismaSchema = `generator client {
  provider = "prisma-client"
  output = "generated"
  moduleFormat = "esm"
  importFileExtension = "js"
}
datasource db {
  provider = "postgresql"
}
model effects {
  id Int @id @default(autoincrement())
  name String
}`

/** For each heading of the manual: the lines that a project has, and an insert with the driver's own methods. */
export const drivers: Readonly<Record<string, readonly [setup: string, insert: string]>> = {
  pg: [
    'const store = postgres(client, pool, { schema: "ottla" })',
    'tx.query("INSERT INTO effects (name) VALUES ($1)", [name])',
  ],
  "postgres.js": [
    `import connect from "postgres"
    const createSql = () => connect(url, { prepare: false })
    const sql = createSql()`,
    'tx.unsafe("INSERT INTO effects (name) VALUES ($1)", [name])',
  ],
  Drizzle: [
    'import { pgTable, text } from "drizzle-orm/pg-core"',
    'tx.transaction((inner) => inner.insert(pgTable("effects", { name: text() })).values({ name }))',
  ],
  Kysely: ["type Tables = { effects: { name: string } }", 'tx.insertInto("effects").values({ name }).execute()'],
  Prisma: [
    `import { PrismaPg } from "@prisma/adapter-pg"
    import { type Prisma, PrismaClient } from "./generated/client.js"
    const createPrisma = () => new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) })
    const prisma = createPrisma()`,
    "tx.effects.create({ data: { name } })",
  ],
}

const programOf = (lines: string, insert: string): string => `
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "ottla/client"
import { postgres } from "ottla/postgres"
import pg from "pg"
const [bootstrap, url, topic] = process.argv.slice(2)
const client = new Client({ bootstrap })
const pool = new pg.Pool({ connectionString: url })
${lines}
await store.createTables()
await store.transaction((tx) => store.outbox(tx).send({ topic, value: "undone" }).then(() => Promise.reject(0))).catch(() => {})
await store.transaction((tx) => Promise.all(["fails", "late", "hangs", "cut", "last"].map((value) => store.outbox(tx).send({ topic, value }))))
void store.relay().run()
let isCut = false
void client.consumer({ group: topic, topics: [topic], from: "earliest" }).run(
  store.once(async ({ value }, tx, { attempt }) => {
    let name = value + " " + attempt
    await ${insert}
    if (name === "late 1") await Promise.all([sleep(50).then(() => ${insert}), Promise.reject(0)])
    if (name === "hangs 1") await new Promise(() => {})
    if (name === "fails 1") name = "\\0"
    else if (name !== "cut 1" || isCut) return
    else {
      isCut = true
      await pool.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE state = 'idle in transaction'")
      await sleep(1500)
    }
    await ${insert}
  }),
  { retry: { delay: 200 }, timeout: "4s" },
)
while ((await pool.query("SELECT 1 FROM effects WHERE name LIKE 'last%'")).rowCount === 0) await sleep(100)
await sleep(1000)
await client.close()
process.exit()
`

/** Returns the name and the program of each driver. `page`: the text of the manual's page. */
export function driverPrograms(page: string, textOf: typeof programOf = programOf): [string, string][] {
  const linesOf = (heading: string): string => page.split(`# ${heading}\n`)[1]?.split(/```(?:ts)?\n/)[1] ?? ""
  return Object.entries(drivers).map(([name, [setup, insert]]) => [
    name,
    textOf(`${linesOf("Other drivers")}\n${setup}\n${linesOf(name)}`, insert),
  ])
}

/** Installs the drivers, and compiles one program for each. Its file is named by the driver's index. */
export async function compileForDrivers(programOf: (lines: string, insert: string) => string): Promise<string> {
  const cwd = temporaryDirectory("drivers")
  await installPackage(cwd)
  await runOk("npm", ["pkg", "set", "type=module"], { cwd })
  await runOk("npm", ["install", "--ignore-scripts", "--no-audit", "--no-fund", ...driverPackages], { cwd })
  writeFileSync(join(cwd, "schema.prisma"), prismaSchema)
  // Prisma would download the program for migrations, which this check does not use.
  const env = { PRISMA_SCHEMA_ENGINE_BINARY: "/bin/true", CHECKPOINT_DISABLE: "1" }
  await runOk(process.execPath, ["node_modules/.bin/prisma", "generate"], { cwd, env })
  const page = readFileSync(join(repository, "docs/reference/postgres.md"), "utf8")
  const files = driverPrograms(page, programOf).map(([, text], index) => {
    writeFileSync(join(cwd, `${index}.ts`), text)
    return `${index}.ts`
  })
  const flags = ["--strict", "--skipLibCheck", "--module", "nodenext"]
  const compiled = await run(
    process.execPath,
    [join(repository, "node_modules/typescript/bin/tsc"), ...flags, ...files],
    { cwd },
  )
  expect(compiled.code === 0, tail(compiled.stdout, 40))
  return cwd
}

export const postgresDrivers: Check = {
  name: "postgres-drivers",
  about: Object.keys(drivers).join(", "),
  async run({ bootstrap, topic }) {
    const cwd = await compileForDrivers(programOf)
    await using server = await PostgresServer.start()
    const url = await server.startBouncer()
    for (const [index, name] of Object.keys(drivers).entries()) {
      await server.rows(`DROP SCHEMA IF EXISTS public, ottla CASCADE; CREATE SCHEMA public;
        CREATE TABLE effects (id serial PRIMARY KEY, name text)`)
      await runOk(process.execPath, [`${index}.js`, bootstrap, url, topic(`driver-${index}`)], {
        cwd,
        timeoutMs: 60_000,
      })
      const effects = (await server.rows("SELECT name FROM effects ORDER BY id")).map((row) => row.name)
      expectEqual(
        effects,
        ["fails 2", "late 2", "hangs 2", "cut 1", "last 1"],
        `the effects and their attempts with ${name}`,
      )
    }
    return undefined
  },
}
