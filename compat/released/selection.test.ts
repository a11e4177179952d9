import assert from "node:assert/strict"
import { test } from "node:test"
import { publicTests, unchangedIn } from "./selection.js"

test("a test counts if it starts a broker or imports only public names, in a folder of public behaviour", () => {
  const modules = Object.entries({
    "src/client/index.js": "export {\n  json\n};",
    "src/client/fixtures/world.js": 'import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js";',
    "src/client/broker.test.js": 'import { world } from "./fixtures/world.js";\nimport { Core } from "./core.js";',
    "src/client/public.test.js": 'import {\n  json as codec\n} from "./codecs.js";',
    "src/client/unit.test.js": 'import { json, checkNoLoss } from "./codecs.js";',
    "src/broker/log.test.js": 'import { inBrokerWorld } from "../programs/node/fixtures/broker-world.js";',
  })
  assert.deepEqual(publicTests(new Map(modules)), ["src/client/broker.test.js", "src/client/public.test.js"])
})

test("a test is unchanged if only its imports differ, and changed if an assertion of it or of its fixture differs", () => {
  const tree = (module: string, own: number, ofFixture: number) =>
    new Map([
      [
        "src/client/a.test.js",
        `import { a } from "${module}";\nimport { b } from "./fixtures/b.js";\nequal(a, ${own});`,
      ],
      ["src/client/fixtures/b.js", `equal(b, ${ofFixture});`],
    ])
  const isUnchanged = unchangedIn(tree("./moved/a.js", 1, 1))
  assert.deepEqual(
    [tree("./a.js", 1, 1), tree("./a.js", 2, 1), tree("./a.js", 1, 2)].map((old) =>
      isUnchanged("src/client/a.test.js", old),
    ),
    [true, false, false],
  )
})

test("a test is unchanged if it only leaves seeds, rows or tests to the long series, and changed if that has fewer", () => {
  const tree = (code: string) => new Map([["src/client/a.test.js", code]])
  const old = tree('for (const row of rows)\n  test("a", () => run(row, 8));')
  const current = [
    'for (const row of everyNth(2, rows))\n  test("a", () => run(row, byTier(1, 8)));',
    'for (const row of rows)\n  if (isLong)\n    test("a", () => run(row, 8));',
    'const isSampled = sampler(5);\nfor (const row of rows)\n  if (isSampled()) test("a", () => run(row, 8));',
    'for (const row of rows)\n  test("a", () => run(row, byTier(1, 7)));',
    'for (const row of rows)\n  test("(a)", () => run(row, 8));',
    'for (const row of rows)\n  if (isOver) test("a", () => run(row, 8));',
  ]
  assert.deepEqual(
    current.map((code) => unchangedIn(tree(code))("src/client/a.test.js", old)),
    [true, true, true, false, false, false],
  )
})
