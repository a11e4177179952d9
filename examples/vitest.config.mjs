export default { test: { globals: true, testTimeout: 60_000, include: ["*.test.ts"] } }
