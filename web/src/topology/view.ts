// What each level of the topology is given.

import type { HeldNode, WorldStore } from '../live/store';

export interface ViewProps {
  store: WorldStore; // Of now, or of a moment of the past.
  meshes: string[]; // Those that are shown.
  shown: (node: HeldNode) => boolean; // Others are dimmed.
  selected: string | null;
  selectedLink: string | null; // A pair of links.ts.
  onSelect: (id: string | null) => void;
  onSelectLink: (pair: string) => void;
  meshHref: (mesh: string, node?: string) => string; // One level down.
}
