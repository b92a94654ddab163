import { type ChildProcess, spawn } from 'node:child_process'
import fs from 'node:fs'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { imitate } from './platform.ts'

const HOLDER = path.join(import.meta.dirname, 'lock-holder.ts')
const disk = new NodeDisk()
let directory: string
let children: ChildProcess[] = []

beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-lock-'))
})

afterEach(() => {
  for (const child of children) child.kill('SIGKILL')
  children = []
  fs.rmSync(directory, { recursive: true })
})

/** Starts another process that tries to lock the directory, and resolves with the result. */
async function startHolder(at = directory): Promise<{ child: ChildProcess; outcome: string }> {
  const child = spawn(process.execPath, [HOLDER, at, process.platform], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  children.push(child)
  const outcome = await new Promise<string>((resolve, reject) => {
    child.stdout?.once('data', (text) => resolve(String(text).trim()))
    child.once('error', reject)
  })
  return { child, outcome }
}

function exited(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => child.once('exit', () => resolve()))
}

describe('the lock of a directory', () => {
  it('keeps out a second process and names the first', async () => {
    const { child, outcome } = await startHolder()
    expect(outcome).toBe('held')
    await expect(disk.lockDirectory(directory)).rejects.toThrow(
      `${directory} is in use by process ${child.pid}`,
    )
  })

  it('ends when its holder is killed', async () => {
    const { child } = await startHolder()
    const gone = exited(child)
    child.kill('SIGKILL')
    await gone
    const lock = await disk.lockDirectory(directory)
    expect(fs.readdirSync(directory)).toHaveLength(1)
    lock.release()
    expect(fs.readdirSync(directory)).toHaveLength(0)
  })

  it('stays while its holder is paused', async () => {
    const { child } = await startHolder()
    child.kill('SIGSTOP')
    await expect(disk.lockDirectory(directory)).rejects.toThrow('in use')
  })

  it('goes to exactly one of several processes that start at once', async () => {
    const outcomes = await Promise.all(Array.from({ length: 4 }, () => startHolder()))
    expect(outcomes.map(({ outcome }) => outcome).sort()).toEqual([
      'held',
      'in use',
      'in use',
      'in use',
    ])
  })

  it('goes to exactly one of several callers in one process', async () => {
    for (let round = 0; round < 20; round++) {
      const attempts = Array.from({ length: 5 }, () => disk.lockDirectory(directory))
      const outcomes = await Promise.allSettled(attempts)
      const held = outcomes.filter((outcome) => outcome.status === 'fulfilled')
      expect(held).toHaveLength(1)
      held[0]?.value.release()
    }
  })

  it('is not blocked by files of earlier holders', async () => {
    const own = `${process.pid.toString(36)}`
    const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 8)
    const namespace = Number(fs.readlinkSync('/proc/self/ns/pid').replace(/\D/g, '')).toString(36)
    for (const name of [
      // The same pid before a reboot, in an earlier process, and in another container.
      `.lock.000000001.${own}.1.deadbeef.${namespace}.00000000`,
      `.lock.000000002.${own}.1.${boot}.${namespace}.00000000`,
      `.lock.000000003.1.1.${boot}.zzzz.00000000`,
    ]) {
      fs.writeFileSync(path.join(directory, name), '')
    }
    const lock = await disk.lockDirectory(directory)
    expect(fs.readdirSync(directory)).toHaveLength(1)
    lock.release()
  })

  it('ends with its holder on Windows, even if another process has its pid by then', async () => {
    const former = await disk.lockDirectory(directory)
    const [entry = ''] = fs.readdirSync(directory)
    former.release()
    fs.writeFileSync(path.join(directory, entry), '')
    const { platform } = process
    Object.defineProperty(process, 'platform', { value: 'win32' })
    try {
      const lock = await disk.lockDirectory(directory)
      await expect(disk.lockDirectory(directory)).rejects.toThrow('in use')
      lock.release()
    } finally {
      Object.defineProperty(process, 'platform', { value: platform })
    }
    expect(fs.readdirSync(directory)).toHaveLength(0)
  })

  it.each(['linux', 'darwin'])('works in directories with long paths (%s)', async (system) => {
    const { platform } = process
    Object.defineProperty(process, 'platform', { value: system })
    try {
      for (const length of [50, 120]) {
        const deep = path.join(directory, 'd'.repeat(length))
        fs.mkdirSync(deep)
        const lock = await disk.lockDirectory(deep)
        await expect(disk.lockDirectory(deep)).rejects.toThrow('in use')
        lock.release()
        expect(fs.readdirSync(deep)).toHaveLength(0)
      }
    } finally {
      Object.defineProperty(process, 'platform', { value: platform })
    }
  })

  it('ends with its holder on macOS, even if another process has its pid by then', async () => {
    imitate('darwin')
    const deep = path.join(directory, 'd'.repeat(120))
    fs.mkdirSync(deep)
    const former = await disk.lockDirectory(deep)
    const [ofLiving = ''] = fs.readdirSync(deep)
    former.release()
    const { child } = await startHolder(deep)
    await expect(disk.lockDirectory(deep)).rejects.toThrow(`in use by process ${child.pid}`)
    child.kill('SIGKILL')
    await exited(child)
    fs.renameSync(path.join(deep, fs.readdirSync(deep).join()), path.join(deep, ofLiving))
    const lock = await disk.lockDirectory(deep)
    lock.release()
    expect(fs.readdirSync(deep)).toEqual([])
  })

  it('holds on macOS if only its holder knows a short path of the directory', async () => {
    imitate('darwin')
    const link = path.join(directory, 'd'.repeat(120))
    fs.symlinkSync(directory, link)
    const lock = await disk.lockDirectory(directory)
    await expect(disk.lockDirectory(link)).rejects.toThrow('in use')
    lock.release()
  })

  it('can be taken on a disk that has no room for a file', async () => {
    fs.writeFileSync(path.join(directory, 'meta.properties'), 'node.id=1')
    const full = Object.assign(new Error('no space'), { code: 'ENOSPC' })
    const { openSync } = fs
    onTestFinished(() => void vi.restoreAllMocks())
    vi.spyOn(net.Server.prototype, 'listen').mockImplementation(function (this: net.Server) {
      this.emit('error', full)
      return this
    })
    vi.spyOn(fs, 'openSync').mockImplementation((file, flags) => {
      if (flags === 'wx') throw full
      return openSync(file, flags)
    })
    const lock = await disk.lockDirectory(directory)
    await expect(disk.lockDirectory(directory)).rejects.toThrow('in use')
    lock.release()
    expect(fs.readdirSync(directory)).toEqual(['meta.properties'])
  })

  it('reports errors of the directory', async () => {
    await expect(disk.lockDirectory(path.join(directory, 'none'))).rejects.toThrow('ENOENT')
  })
})
