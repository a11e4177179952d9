export default { test: { include: ["src/*.test.ts"], testTimeout: 30_000 } }
