/**
 * Runs one load on consumer groups in its own process: takes a task as JSON and prints events as lines of JSON.
 *
 * Any error ends the process.
 */
import { bareRecords, singleRecords } from "./single-records.js"
import type { GroupEvent, GroupTask } from "./tasks.js"

const report = (event: GroupEvent): void => {
  process.stdout.write(`${JSON.stringify(event)}\n`)
}

const task = JSON.parse(process.argv[2]!) as GroupTask
await (task.task === "single-records" ? singleRecords(task, report) : bareRecords(task, report))
process.exit(0)
