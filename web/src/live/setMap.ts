// Sets of texts by a key. A key whose set is empty is not kept.

const NONE: ReadonlySet<string> = new Set();

export class SetMap {
  private readonly sets = new Map<string, Set<string>>();

  add(key: string, value: string): void {
    const set = this.sets.get(key);
    if (set) set.add(value);
    else this.sets.set(key, new Set([value]));
  }

  delete(key: string, value: string): void {
    const set = this.sets.get(key);
    set?.delete(value);
    if (set?.size === 0) this.sets.delete(key);
  }

  clear(): void {
    this.sets.clear();
  }

  of(key: string): ReadonlySet<string> {
    return this.sets.get(key) ?? NONE;
  }

  keys(): string[] {
    return [...this.sets.keys()];
  }
}
