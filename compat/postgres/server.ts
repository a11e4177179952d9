/** Installs and runs Debian's PostgreSQL and PgBouncer. Applications use a role without special rights. */
import type { SpawnOptions } from "node:child_process"
import { chownSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import pg from "pg"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { eventually } from "../../verify/harness/until.js"
import { atEnd, freePort, installer, run, runOk, Skip, start, tail, temporaryDirectory } from "../work.js"

const versions = "/usr/lib/postgresql"
const bouncer = "/usr/sbin/pgbouncer"

/** Returns the folder of PostgreSQL's programs. Errors: Skip. */
export const installPostgres = installer(async (): Promise<string> => {
  const find = (): string | undefined =>
    (existsSync(versions) ? readdirSync(versions) : [])
      .map((version) => join(versions, version, "bin"))
      .findLast((folder) => existsSync(join(folder, "initdb")))
  const missing = [...(find() ? [] : ["postgresql"]), ...(existsSync(bouncer) ? [] : ["pgbouncer"])].join(" ")
  if (missing !== "") {
    const script = `apt-get update -qq; DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends ${missing}`
    const { code, stderr } = await run("sh", ["-c", script])
    if (code !== 0) throw new Skip(`apt-get could not install ${missing}: ${tail(stderr, 2)}`)
  }
  return find()!
})

const urlAt = (port: number, name = "app"): string => `postgres://${name}@127.0.0.1:${port}/${name}`

async function query(url: string, text: string): Promise<Record<string, unknown>[]> {
  const client = new pg.Client(url).on("error", () => {})
  await client.connect()
  return (await client.query(text).finally(() => client.end())).rows
}

export class PostgresServer implements AsyncDisposable {
  #server!: RunningTool
  #bouncer: RunningTool | undefined

  private constructor(
    private readonly programs: string,
    readonly port: number,
    private readonly options: SpawnOptions & { readonly cwd: string },
  ) {
    atEnd(() => this.signal("SIGKILL"))
  }

  /** `command` creates the data directory. */
  static async #create(command: string, args: readonly string[]): Promise<PostgresServer> {
    const [programs, cwd] = [await installPostgres(), temporaryDirectory("postgres")]
    // Both programs refuse to run as root.
    const uid = process.getuid!() || Number(await runOk("id", ["-u", "nobody"]))
    chownSync(cwd, uid, -1)
    const options = { cwd, uid, env: { LC_ALL: "C" } }
    const all = ["-D", "data", "-U", "postgres", "--no-sync", ...args]
    const tool = new RunningTool(command, start(join(programs, command), all, options))
    if ((await tool.ended()) !== 0) throw new Error(tool.lastLines)
    const server = new PostgresServer(programs, await freePort(), options)
    await server.#start()
    return server
  }

  static async start(): Promise<PostgresServer> {
    const server = await PostgresServer.#create("initdb", ["-A", "trust", "-E", "UTF8"])
    for (const text of ["CREATE ROLE app LOGIN", "CREATE DATABASE app OWNER app"])
      await query(urlAt(server.port, "postgres"), text)
    return server
  }

  /** From now on, each commit waits for the standby. */
  async startStandby(): Promise<PostgresServer> {
    const args = ["-R", "-c", "fast", "-h", "127.0.0.1", "-p", `${this.port}`]
    const standby = await PostgresServer.#create("pg_basebackup", args)
    for (const text of ["ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"])
      await query(urlAt(this.port, "postgres"), text)
    return standby
  }

  async promote(): Promise<void> {
    await query(urlAt(this.port, "postgres"), "SELECT pg_promote()")
  }

  get url(): string {
    return urlAt(this.port)
  }

  urlOf(database: string): string {
    return `${new URL(database, this.url)}`
  }

  rows(text: string, database = "app"): Promise<Record<string, unknown>[]> {
    return query(this.urlOf(database), text)
  }

  async createDatabase(name: string): Promise<void> {
    await query(urlAt(this.port, "postgres"), `CREATE DATABASE ${name} OWNER app`)
  }

  /** Dumps a database. The result puts the dump in its place, while the applications run. */
  async backup(name: string): Promise<() => Promise<void>> {
    const file = join(this.options.cwd, `${name}.dump`)
    await runOk(join(this.programs, "pg_dump"), ["-Fc", "-f", file, this.urlOf(name)])
    return async () => {
      await this.createDatabase("restored")
      await runOk(join(this.programs, "pg_restore"), ["-d", this.urlOf("restored"), file])
      for (const text of [`DROP DATABASE ${name} WITH (FORCE)`, `ALTER DATABASE restored RENAME TO ${name}`])
        await query(urlAt(this.port, "postgres"), text)
    }
  }

  /** A start fails while killed processes still have the shared memory, so it is repeated. */
  async #start(): Promise<void> {
    const args = ["-D", "data", "-p", `${this.port}`, "-h", "127.0.0.1", "-k", ""]
    await eventually("PostgreSQL starts", () => {
      this.#server = new RunningTool("PostgreSQL", start(join(this.programs, "postgres"), args, this.options))
      return this.#server.printed(/ready to accept (read.only )?connections/)
    })
  }

  /** Returns the URL of a PgBouncer in transaction mode. */
  async startBouncer(): Promise<string> {
    const port = await freePort()
    const settings = `[databases]
* = host=127.0.0.1 port=${this.port} user=app
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
server_round_robin = 1
server_login_retry = 1
`
    writeFileSync(join(this.options.cwd, "bouncer.ini"), settings)
    this.#bouncer = new RunningTool("PgBouncer", start(bouncer, ["bouncer.ini"], this.options))
    await this.#bouncer.printed(/process up/)
    return urlAt(port)
  }

  /** Sends the signal to all processes of the server. */
  signal(signal: NodeJS.Signals): void {
    const { pid, isAlive } = this.#server
    if (!isAlive) return
    process.kill(pid, "SIGSTOP")
    for (const name of readdirSync("/proc"))
      try {
        if (readFileSync(`/proc/${name}/status`, "utf8").includes(`\nPPid:\t${pid}\n`))
          process.kill(Number(name), signal)
      } catch {
        // The entry is no process, or the process has ended.
      }
    process.kill(pid, signal)
  }

  async killAndStart(): Promise<void> {
    this.signal("SIGKILL")
    await this.#server.kill()
    await this.#start()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal("SIGKILL")
    await Promise.all([this.#server.kill(), this.#bouncer?.kill()])
  }
}
