/** Plays one story: starts and stops the processes of its reader, and fails where they differ from the model. */
import { thrownText } from "../../../src/client/thrown-text.js"
import { pause } from "../../../src/core/env/waiting.js"
import type { SimulatedNode } from "../../../src/core/sim/node.js"
import type { World } from "../../../src/core/sim/world.js"
import { ViolationError } from "../../history.js"
import { Model, type Span } from "./model.js"
import { type FiniteReader, idOf, type LiveReader, type Program, type Reader, type Running } from "./reader.js"
import { openTransactionalId, Site } from "./site.js"
import type { EventName, Story } from "./story.js"

const workMs = 20
/** A reader finds an added partition within `metadataMaxAge`, which is five minutes. */
const patienceMs = 400_000
/** Time for a record that must not come, and for a commit. */
const quietMs = 6_000

interface Process {
  readonly machine: SimulatedNode
  readonly running: Running
  readonly paused: Set<number>
}

class Play {
  readonly counts = { steps: 0, records: 0 }
  readonly #model: Model
  readonly #site: Site
  readonly #processes: Process[] = []
  readonly #stored: Program["stored"] = {}
  readonly #failure = Promise.withResolvers<never>()
  #read: Awaited<ReturnType<FiniteReader["open"]>> | undefined
  #machines = 0
  /** Resolves when the program next begins to work on a record. */
  #atWork = Promise.withResolvers<void>()

  constructor(
    private readonly world: World,
    private readonly story: Story,
    private readonly reader: Reader,
  ) {
    this.#model = new Model(story.from, "start" in reader ? reader : {})
    this.#site = new Site(world, this.#model, story.partitions, "open" in reader && reader.isKeyed === true)
  }

  run(): Promise<void> {
    return Promise.race([this.#failure.promise, this.#steps()])
  }

  async #steps(): Promise<void> {
    const { reader, story } = this
    await this.#site.start()
    if ("open" in reader) this.#read = await reader.open(this.#program(new Set()).program, this.#site.broker)
    else if (reader.output !== undefined) await this.#readOutput(reader.output)
    for (const { event, number } of story.steps) {
      if (!reader.events.includes(event)) throw new Error(`${story.reader} does not meet the event ${event}`)
      this.world.log("story", "info", `${event} ${number}`)
      await this.#within(`the step ${event} ends`, this.#actions[event](number))
      this.counts.steps++
    }
    await this.#within("the story ends", "open" in reader ? this.#readAll({}, 0) : this.#finish())
    const { failures } = this.#site.broker
    if (failures.length > 0) throw new ViolationError(`broker: ${failures.join("; ")}`)
  }

  readonly #actions: Record<EventName, (number: number) => Promise<unknown>> = {
    send: (partition) => this.#site.send(partition, false),
    old: (partition) => this.#site.send(partition, true),
    import: (partition) => this.#site.import(partition),
    open: (partition) => this.#site.open(partition),
    commit: () => this.#site.end("commit"),
    abort: () => this.#site.end("abort"),
    grow: () => this.#site.grow(),
    trim: (id) => this.#site.trim(id),
    recreate: () => this.#site.recreate(this.#processes.length > 0),
    restart: () => this.#site.restart(),
    wipe: () => {
      if (this.#processes.length > 0) this.#model.wiped()
      return this.#site.wipe(this.#processes.length > 0)
    },
    redrive: () => this.#site.redrive(),
    start: () => this.#startUpTo(1),
    join: () => this.#startUpTo(2),
    stop: () => this.#end("stop"),
    interrupt: async (partition) => {
      this.#atWork = Promise.withResolvers()
      await this.#site.send(partition, false)
      await Promise.race([this.#atWork.promise, this.world.sleep(quietMs)])
      await this.#end("stop")
    },
    kill: () => this.#end("kill"),
    seek: async (id) => {
      while (this.#processes.length > 0) await this.#end("stop")
      // What the reader has written before the seek counts as got before it.
      if ("output" in this.reader) await this.world.sleep(quietMs)
      await this.#site.seek(id)
    },
    pause: async (number) => {
      const [oldest, partition] = [this.#processes[0], number % this.#site.partitions]
      // A record that it has already taken may still be finished.
      await this.#wait()
      if (oldest?.running.pause?.(partition)) oldest.paused.add(partition)
    },
    pass: (power) => this.world.sleep(10 ** power),
    wait: () => this.#wait(),
    read: (power) => this.#readAll({}, power),
    since: (id) => this.#readAll({ since: this.#site.timeOf(id) }, 0),
    before: (id) => this.#readAll({ before: this.#site.timeOf(id) }, 0),
  }

  async #within<T>(what: string, work: Promise<T>): Promise<T> {
    const { timers } = this.#site.cluster.observer.env
    const timer = timers.after(3 * patienceMs, () => this.#failure.reject(new ViolationError(`hang: not "${what}"`)))
    return work.finally(() => timer.cancel())
  }

  #program(paused: ReadonlySet<number>): { machine: SimulatedNode; program: Program } {
    const machine = this.world.addNode(`reader-${++this.#machines}`)
    const env = this.#site.cluster.envOf(machine)
    const guarded = (judge: () => void): void => {
      try {
        if (machine.alive) judge()
      } catch (error) {
        this.#failure.reject(error)
      }
    }
    const take = (id: number): void =>
      guarded(() => {
        this.counts.records++
        this.#model.got(id)
        if (paused.has(this.#model.partitionOf(id))) throw new ViolationError(`pause: it gets record ${id}`)
      })
    const program: Program = {
      name: machine.name,
      env,
      bootstrap: this.#site.broker.bootstrap,
      from: this.story.from,
      stored: this.#stored,
      take,
      handle: (id) => {
        this.#atWork.resolve()
        return pause(env.timers, workMs).then(() => take(id))
      },
      startsAgain: (reason) =>
        guarded(() => {
          this.#model.toldOfLoss(reason)
          this.#model.starts()
        }),
      watch: (work) =>
        void work.catch((error: unknown) => {
          if (machine.alive) this.#failure.reject(new ViolationError(`errors: it fails with ${thrownText(error)}`))
        }),
    }
    return { machine, program }
  }

  /** The committed records of this topic count as those that the reader got. */
  async #readOutput(output: string): Promise<void> {
    const { broker } = this.#site
    await broker.createTopics({ [output]: 1 })
    const { program } = this.#program(new Set())
    const read = async (): Promise<void> => {
      const consumer = broker.client({ logger: {} }).consumer({ topics: [output], from: "earliest", maxWait: "10s" })
      for await (const { value } of consumer) program.take(idOf(String(value).toLowerCase()))
    }
    program.watch(read())
  }

  async #startUpTo(count: number): Promise<void> {
    if (this.#processes.length >= count) return
    const paused = new Set<number>()
    const { machine, program } = this.#program(paused)
    this.#model.starts()
    this.#processes.push({ machine, paused, running: await (this.reader as LiveReader).start(program) })
  }

  /** Ends the newest process. */
  async #end(how: "stop" | "kill"): Promise<void> {
    const process = this.#processes.pop()
    if (process === undefined) return
    if (how === "stop") await process.running.stop()
    else this.#model.crashed()
    process.machine.crash("kill")
    if (this.#processes.length === 0) this.#model.stopped()
  }

  async #wait(): Promise<void> {
    if (this.#processes.length === 0) return
    const isPaused = (partition: number): boolean => this.#processes.some(({ paused }) => paused.has(partition))
    const missing = (): number[] =>
      this.#model.missing().flatMap(({ id, partition }) => (isPaused(partition) ? [] : id))
    for (const endMs = this.world.nowMs + patienceMs; missing().length > 0; await this.world.sleep(100))
      if (this.world.nowMs > endMs) throw new ViolationError(`start: it never gets record ${missing().join(", ")}`)
    await this.world.sleep(quietMs)
    this.#model.settled()
  }

  async #finish(): Promise<void> {
    await this.#site.end("commit")
    await this.#startUpTo(1)
    if (this.#processes.some(({ paused }) => paused.size > 0)) await this.#wait()
    for (const { paused, running } of this.#processes) {
      paused.clear()
      running.resume?.()
    }
    await this.#wait()
  }

  /** A reader that an open transaction holds up must wait for it, or fail and name it. */
  async #readAll(span: Span, power: number): Promise<void> {
    const [site, judge] = [this.#site, this.#model.reading(span)]
    const isHeld = site.hasOpenTransaction
    const everyId = Array.from({ length: this.#model.nextId - 1 }, (_, index) => index + 1)
    const reading = this.#read!(span, everyId).then(
      ({ ids, held = [] }) => {
        this.counts.records += ids.length
        judge(ids, held)
      },
      (error: unknown) => {
        if (!(isHeld && thrownText(error).includes(openTransactionalId)))
          throw new ViolationError(`errors: it fails with ${thrownText(error)}`)
      },
    )
    if (isHeld && (await Promise.race([reading, this.world.sleep(1000 * 10 ** power).then(() => "waits")])))
      await site.end("commit")
    await reading
  }
}

/** Rejects with a ViolationError whose message begins with the rule that is broken. */
export async function play(world: World, story: Story, reader: Reader): Promise<Play["counts"]> {
  const played = new Play(world, story, reader)
  await played.run()
  return played.counts
}
