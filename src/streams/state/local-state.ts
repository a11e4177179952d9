/** Creates the stores of the tasks and global tables of one thread, with their shared reader, folder and limits. */
import { getHeapStatistics } from "node:v8"
import type { Cluster } from "../../client/cluster/cluster.js"
import { ClosedError, ConfigError } from "../../client/errors.js"
import type { Env } from "../../core/env/env.js"
import { GlobalTableWriter } from "../engine/global-table.js"
import type { Plan, StorePlan, Subtopology } from "../plan/plan.js"
import type { ByteStore } from "./byte-store.js"
import { ChangelogBounds } from "./changelog-bounds.js"
import { ChangelogReader } from "./changelog-reader.js"
import type { LocalState, RestoreProgress, StateOptions, TaskState } from "./contract.js"
import { DiskStore } from "./disk-store.js"
import type { KeptStore } from "./kept-store.js"
import { type Lmdb, requireLmdb } from "./lmdb-file.js"
import { MemoryBudget } from "./memory-budget.js"
import { SnapshotStore } from "./snapshot-store.js"
import { refuseSharedFiles } from "./shared-files.js"
import { diskFailure, StateFolder } from "./state-folder.js"
import { type CopyContext, type CopySource, StoreCopy } from "./store-copy.js"
import { TaskStores } from "./task-stores.js"
import { UndoableStore } from "./undoable-store.js"
import { WriteBuffers } from "./write-buffers.js"

/** For the previous values that a rollback needs. */
export const uncommittedBytesMax = 32 << 20
/** After a crash, the changelog of this time is read again. */
const diskSaveIntervalMs = 30_000

const isOnDisk = (store: StorePlan, options: StateOptions): boolean => (store.storage ?? options.storage) === "disk"

/** Errors: ConfigError; StreamsError if the folder is in use or lmdb is missing. */
export async function openLocalState(
  env: Env,
  cluster: Cluster,
  plan: Plan,
  options: StateOptions,
): Promise<LocalState> {
  const { directory, loadLmdb, writeBufferBytes = 128 << 20, cleanupDelayMs = 600_000 } = options
  const budget = new MemoryBudget(options.memoryBytesMax ?? getHeapStatistics().heap_size_limit / 2)
  const buffers = new WriteBuffers(writeBufferBytes, (error) => options.failed(error))
  const stores = [...plan.subtopologies.flatMap((each) => each.stores), ...plan.globalTables.map(({ store }) => store)]
  const onDisk = stores.find((store) => isOnDisk(store, options))
  if (onDisk !== undefined && directory === undefined)
    throw new ConfigError(`the store ${onDisk.name} is on the disk: set stateDir to a folder for its files`)
  const lmdb = onDisk === undefined || loadLmdb === undefined ? undefined : requireLmdb(loadLmdb, onDisk.name)
  const folder =
    directory === undefined || stores.length === 0
      ? undefined
      : await StateFolder.open(env, `${directory}/${fileName(plan.applicationId)}/${options.thread}`, cleanupDelayMs)
  if (folder !== undefined) {
    const names = stores.map(({ name }) => name)
    await refuseSharedFiles(env.disk, folder.path, plan.applicationId, names).catch(async (error: unknown) => {
      await folder.close()
      throw error instanceof ConfigError ? error : diskFailure(folder.path, error)
    })
  }
  return new ThreadState(env, cluster, plan, options, budget, buffers, folder, lmdb)
}

const fileName = (name: string): string => encodeURIComponent(name).replace(/^\./, "%2E")

class ThreadState implements LocalState {
  uncommittedBytes = 0
  readonly #context: CopyContext
  readonly #snapshots = { running: 0 }
  readonly #open = new Set<TaskStores>()
  readonly #global: TaskStores
  #closing: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    cluster: Cluster,
    plan: Plan,
    private readonly options: StateOptions,
    private readonly budget: MemoryBudget,
    private readonly buffers: WriteBuffers,
    private readonly folder: StateFolder | undefined,
    private readonly lmdb: Lmdb | undefined,
  ) {
    this.#context = {
      env,
      reader: new ChangelogReader(env, cluster, buffers),
      bounds: new ChangelogBounds(env, cluster),
      isTransactional: options.isTransactional,
      failed: (error) => options.failed(error),
    }
    this.#global = this.#stores(
      "global",
      plan.globalTables.map((table) => ({
        store: table.store,
        topic: table.topic,
        partition: undefined,
        restorer: (bytes) => {
          const writer = new GlobalTableWriter(table, bytes, {
            onError: options.onError,
            counts: options.counts(table.source.name),
          })
          const { retry = (error) => Promise.reject(error) } = options
          return (record) => writer.apply(record)?.catch((error) => retry(error, () => writer.apply(record)))
        },
      })),
    )
  }

  loadGlobalTables(): Promise<void> {
    return this.#global.restore(true)
  }

  globalBytes(store: string): ByteStore | undefined {
    return this.#global.copies.get(store)?.store.bytes
  }

  get globalProgress(): RestoreProgress {
    return this.#global.progress
  }

  open({ id, stores }: Subtopology, partition: number): TaskState {
    if (this.#closing !== undefined) throw new ClosedError("the local state")
    return this.#stores(
      `${id}_${partition}`,
      stores.map((store) => ({ store, topic: store.changelog, partition, restorer: (bytes) => store.restorer(bytes) })),
    )
  }

  get needsCommit(): boolean {
    return this.uncommittedBytes >= uncommittedBytesMax || (this.uncommittedBytes > 0 && this.buffers.needsCommit)
  }

  get backlog(): Promise<void> | undefined {
    return this.buffers.backlog
  }

  get memoryBytes(): number {
    return this.budget.bytes
  }

  async diskBytes(): Promise<number> {
    return (await this.folder?.bytes()) ?? 0
  }

  close(): Promise<void> {
    this.#closing ??= (async () => {
      const closing = [...this.#open].map((each) => each.close({ keep: true }))
      this.#context.reader.close()
      await Promise.all(closing)
      await this.folder?.close()
    })()
    return this.#closing
  }

  #stores(task: string, sources: readonly CopySource[]): TaskStores {
    const isFree = this.folder?.use(task)
    const copies = sources.map(
      (source) => [source.store.name, new StoreCopy(this.#context, source, this.#keep(task, source), isFree)] as const,
    )
    const stores: TaskStores = new TaskStores(this.env.clock, new Map(copies), {
      committed: () => this.buffers.saveIfFull(),
      closed: async (closing, keeps) => {
        this.#open.delete(stores)
        await (this.folder?.release(task, closing, keeps) ?? closing)
      },
    })
    this.#open.add(stores)
    return stores
  }

  #keep(task: string, { store, topic }: CopySource): KeptStore {
    const folder = this.folder && `${this.folder.path}/${task}`
    const changes = (store.spec.parts ?? []).reduce((sum, { codec }) => sum + (codec.format?.generation ?? 0), 0)
    const identity = `${store.spec.kind} store of ${topic ?? "no topic"}${changes > 0 ? `, codecs ${changes}` : ""}`
    const files = folder === undefined ? undefined : { folder, path: `${folder}/${fileName(store.name)}`, identity }
    if (this.lmdb !== undefined && isOnDisk(store, this.options)) {
      const intervalMs = topic === undefined ? 0 : diskSaveIntervalMs
      return new DiskStore(
        this.env,
        this.lmdb,
        { ...files!, shape: store.spec.shape, isOnlyCopy: topic === undefined },
        this.buffers,
        this,
        intervalMs,
      )
    }
    const writes = new UndoableStore(this.budget.newStore(store.name), this)
    return new SnapshotStore(this.env, writes, topic === undefined ? undefined : files, this.#snapshots)
  }
}
