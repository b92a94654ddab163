// A worker that a test can kill. Its argument has the options.
import { connectNode } from './node.ts'

void connectNode(JSON.parse(process.argv[2] ?? ''))
