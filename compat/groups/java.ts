/**
 * Prepares Apache Kafka's own Java client for the group checks: compiles its program and returns the command that
 * starts it.
 *
 * The client has the release that Ottla is compared with.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { javaClassPath, javaOptions, kafkaVersion } from "../kafka.js"
import { installer, onPath, runOk, Skip, workDirectory } from "../work.js"
import { membersDirectory } from "./javascript.js"
import type { GroupClient } from "./scenarios.js"

export const java: GroupClient = {
  name: "java",
  about: `Apache Kafka's Java client ${kafkaVersion}`,
  protocols: ["classic", "classic cooperative", "consumer"],
  prepare: installer(async () => {
    const libraries = await javaClassPath()
    if (!onPath("javac")) throw new Skip("javac is missing")
    const classes = join(workDirectory, "java-member")
    mkdirSync(classes, { recursive: true })
    await runOk("javac", ["-cp", libraries, "-d", classes, join(membersDirectory, "Member.java")], {
      timeoutMs: 60_000,
    })
    return (args) => ({
      command: "java",
      args: [...javaOptions, "-Xmx96m", "-cp", `${classes}:${libraries}`, "Member", ...args],
    })
  }),
}
