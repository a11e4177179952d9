/**
 * `ottla/testing`: runs brokers inside the process of a test, and tests code under faults from a seed.
 *
 * Defines `createBroker` and `simulate`, which call the functions of the same names in other files with access to the
 * real clock, network and disk. Also exports the other public names. Works with every test runner, because it uses none
 * of their globals, and leaves nothing behind after `close`.
 */
import type { Broker } from "./broker.js"
import * as creation from "./create-broker.js"
import type { BrokerOptions } from "./create-broker.js"
import { createRealWorld, wantedSeed } from "./real-world.js"
import * as simulation from "./simulate.js"
import type { SimulatedWorld, SimulateOptions } from "./simulate.js"

/**
 * Starts a broker in a few milliseconds, and resolves when it serves requests. `await using broker = await
 * createBroker()` closes it at the end of the block.
 *
 * Errors: ConfigError, which names the option; StartError; NetworkError for a port that is in use.
 */
export async function createBroker(options: BrokerOptions = {}): Promise<Broker> {
  return creation.createBroker(options, createRealWorld())
}

/**
 * Runs your code in virtual time, once for each seed, while brokers are killed and connections break. Resolves with the
 * number of seeds. `OTTLA_SEED=n` runs seed n only.
 *
 * Inside, `setTimeout`, `setInterval`, `setImmediate`, `Date`, `performance.now` and `Math.random` belong to the
 * virtual world. Do not use `node:timers`, `node:timers/promises`, `AbortSignal.timeout`, `node:crypto` for decisions,
 * sockets, files, threads or other processes there: a scenario that waits for one of these fails. A failed seed runs a
 * second time, and the error says if the two runs differ. Do not run other tests in the same process meanwhile.
 *
 * Errors: SimulationError, with the seed and the command that runs it alone; ConfigError.
 */
export async function simulate(
  options: SimulateOptions,
  scenario: (world: SimulatedWorld) => Promise<void>,
): Promise<{ readonly seeds: number }> {
  return simulation.simulate(options, scenario, createRealWorld(), wantedSeed())
}

export { SimulationError } from "./simulate.js"
export type { SimulatedWorld, SimulateOptions } from "./simulate.js"
export type { FaultKinds, Misfortune, WorldFaults } from "./world-faults.js"
export type { BrokerOptions } from "./create-broker.js"
export type { Broker, BrokerClock, BrokerDisk, BrokerState, CrashOptions, RecordToStore } from "./broker.js"
export type { Duration } from "../../client/options/duration.js"
export type { Fault, FaultAction, FaultMatch, FaultMoment, Faults } from "./faults.js"
export type { GroupMemberState, GroupOffset, GroupState, UncommittedPartition } from "./group-state.js"
export type { PartitionState, RecordsOptions, TopicSpec, TopicState } from "./observer.js"
export type { TestStreams, TestStreamsConfig } from "./streams.js"
export type { Until, UntilOptions } from "./until.js"
export type { TestCertificate, TestUser } from "./security.js"
