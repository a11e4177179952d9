/**
 * Runs one load on consumer groups in its own process: takes a task as JSON and prints events as lines of JSON.
 *
 * Any error ends the process.
 */
import { commits, store } from "./commits.js"
import { keepAlive } from "./heartbeats.js"
import { readAll } from "./read-all.js"
import { settle } from "./settle.js"
import { bareRecords, singleRecords } from "./single-records.js"
import type { GroupEvent, GroupTask } from "./tasks.js"

const report = (event: GroupEvent): void => {
  process.stdout.write(`${JSON.stringify(event)}\n`)
}

const task = JSON.parse(process.argv[2]!) as GroupTask
switch (task.task) {
  case "heartbeats":
    await keepAlive(task, report)
    break
  case "settle":
    await settle(task, report)
    break
  case "commits":
    await commits(task, report)
    break
  case "read-all":
    await readAll(task, report)
    break
  case "single-records":
    await singleRecords(task, report)
    break
  case "bare-records":
    await bareRecords(task, report)
    break
  case "store":
    await store(task)
    break
}
process.exit(0)
