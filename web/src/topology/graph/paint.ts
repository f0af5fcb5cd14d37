// Draws the graph on a canvas: lanes, links, nodes, names. It needs no WebGL, and no graphics processor.
//
// 1. Of up to FEW_LINKS, all links are drawn. Of more, only those of the node that is pointed at or selected, and those
//    that are news: hurt, relayed, or messages between meshes, as long as these are few. Failing flows are always drawn,
//    and on top.
// 2. Each look of a node is drawn once, and then copied.

import type { LinkRow } from '../../core/contract';
import { linkKey, type HeldNode, type WorldStore } from '../../live/store';
import { otherEnd, pairOf, shownAs } from '../links';
import { HEALTH, healthOf, isCalm, isFailing, LINKS, loadOf, runs, shapeOf, type Health } from '../looks';
import { toScreen, type Camera, type Size } from './camera';
import { LABEL_HEIGHT } from './labels';
import { bendOf, REACH, type Layout } from './layout';
import { namesOf } from './names';
import type { Curve } from './pick';

export const FEW_LINKS = 150;
const FEW_FLOWS = 12;
const RING_RADIUS_MIN = 8; // Smaller nodes have no ring of their load.
const SPRITES_MAX = 200;

export interface Picture {
  store: WorldStore;
  plan: Layout;
  camera: Camera;
  size: Size;
  shown: (node: HeldNode) => boolean;
  hovered: string | null;
  selected: string | null;
  selectedLink: string | null;
}

// On the screen. Nodes grow more slowly than the space between them.
export function radiusOf({ plan, camera: { k } }: Pick<Picture, 'plan' | 'camera'>): number {
  return Math.max(2, Math.round(plan.radius * Math.min(k, Math.sqrt(k)) * 2) / 2);
}

// Rule 1.
export function linksToDraw({ store, plan, hovered, selected, selectedLink }: Picture): LinkRow[] {
  const placed = (link: LinkRow): boolean => plan.places.has(link.a) && plan.places.has(link.b);
  const all = [...store.links.values()].filter(placed);
  const failing = all.filter(isFailing).slice(0, FEW_LINKS);
  const withFailing = (links: LinkRow[]): LinkRow[] => [...links.filter((link) => !failing.includes(link)), ...failing];
  if (all.length <= FEW_LINKS) return withFailing(all);
  const few = (keys: Iterable<string>, most: number): LinkRow[] => {
    const links = store.linksBy(keys).filter(placed);
    return links.length <= most ? links : [];
  };
  const suspects = [...store.troubled].filter(
    (id) => store.nodes.get(id)?.state === 'suspected' && plan.places.has(id),
  );
  const ends = [hovered, selected, selectedLink?.split('-')[0], ...(suspects.length <= FEW_FLOWS ? suspects : [])];
  const own = ends.flatMap((id) => store.linksOf(id ?? '')).filter(placed);
  return withFailing([
    ...new Set([
      ...few(store.deliveries, FEW_FLOWS),
      ...few(store.relayed, FEW_LINKS),
      ...few(store.hurtLinks.keys(), FEW_LINKS),
      ...own,
    ]),
  ]);
}

export class Painter {
  readonly curves = new Map<string, Curve>(); // Of the links that were drawn, by key, in the units of the layout.
  private readonly sprites = new Map<string, HTMLCanvasElement>();
  private readonly inks = new Map<string, string>();
  private ratio = 1;

  constructor(private readonly context: CanvasRenderingContext2D) {}

  // Colours have changed.
  forget(): void {
    this.sprites.clear();
    this.inks.clear();
  }

  paint(picture: Picture): void {
    const { context } = this;
    const { canvas } = context;
    if (this.ratio !== window.devicePixelRatio || this.sprites.size > SPRITES_MAX) this.sprites.clear();
    this.ratio = window.devicePixelRatio;
    const [width, height] = [Math.round(picture.size.width * this.ratio), Math.round(picture.size.height * this.ratio)];
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
    context.setTransform(this.ratio, 0, 0, this.ratio, 0, 0);
    context.fillStyle = this.ink('--ground');
    context.fillRect(0, 0, picture.size.width, picture.size.height);
    context.textBaseline = 'middle';
    this.lanes(picture);
    this.links(picture);
    this.nodes(picture);
    this.names(picture);
  }

  private ink(name: string): string {
    const ink = this.inks.get(name) ?? getComputedStyle(this.context.canvas).getPropertyValue(name);
    this.inks.set(name, ink);
    return ink;
  }

  private lanes({ store, plan, camera, size }: Picture): void {
    const { context } = this;
    context.font = `600 12px ${this.ink('--sans')}`;
    context.lineWidth = 1;
    for (const lane of plan.lanes) {
      const { x, y } = toScreen(camera, size, lane);
      const state = store.meshes.get(lane.mesh)?.state ?? 'whole';
      context.fillStyle = this.ink('--panel');
      context.strokeStyle = this.ink(state === 'split' ? '--bad' : '--line');
      const box = [
        Math.round(x),
        Math.round(y),
        Math.round(lane.width * camera.k),
        Math.round(lane.height * camera.k),
      ] as const;
      context.fillRect(...box);
      context.strokeRect(box[0] + 0.5, box[1] + 0.5, box[2], box[3]);
      context.fillStyle = this.ink('--text');
      const inSight = (start: number, span: number): number => start + Math.max(0, Math.min(-start, span));
      const title = `${lane.mesh} · ${lane.count}${state === 'whole' ? '' : ` · ${state}`}`;
      context.fillText(title, inSight(x, box[2] - 130) + 10, inSight(y, box[3] - 30) + 14);
    }
  }

  private links(picture: Picture): void {
    const { context } = this;
    const { store, plan, camera, size, selectedLink } = picture;
    const focus = picture.hovered ?? picture.selected;
    this.curves.clear();
    for (const link of linksToDraw(picture)) {
      const [a, b] = [plan.places.get(link.a), plan.places.get(link.b)];
      if (!a || !b) continue;
      const bend = bendOf(
        a,
        b,
        store.nodes.get(link.b)?.mesh === link.mesh ? plan.lanes.find((lane) => lane.mesh === link.mesh) : undefined,
      );
      this.curves.set(linkKey(link), { a, bend, b });
      const lit = link.a === focus || link.b === focus || pairOf(link) === selectedLink;
      const { ink, width, dash } = LINKS[shownAs(store, link)];
      const [from, through, to] = [toScreen(camera, size, a), toScreen(camera, size, bend), toScreen(camera, size, b)];
      context.globalAlpha = lit || (focus === null && selectedLink === null) ? 1 : 0.25;
      context.strokeStyle = this.ink(lit && ink.startsWith('--link') ? '--text' : ink);
      context.lineWidth = width;
      context.setLineDash(dash);
      context.beginPath();
      context.moveTo(from.x, from.y);
      context.quadraticCurveTo(through.x, through.y, to.x, to.y);
      context.stroke();
    }
    context.setLineDash([]);
  }

  private nodes(picture: Picture): void {
    const { context, ratio } = this;
    const { store, plan, camera, size, shown, selected, hovered } = picture;
    const radius = radiusOf(picture);
    const focus = hovered ?? selected ?? '';
    const near = new Set(store.linksOf(focus).map((link) => otherEnd(link, focus)));
    const ring = (x: number, y: number, ink: string, part = 1): void => {
      context.strokeStyle = this.ink(ink);
      context.beginPath();
      context.arc(x, y, radius * REACH, -Math.PI / 2, Math.PI * (2 * part - 0.5));
      context.stroke();
    };
    context.lineWidth = 2;
    for (const [id, place] of plan.places) {
      const node = store.nodes.get(id);
      const { x, y } = toScreen(camera, size, place);
      if (!node || x < -30 || y < -30 || x > size.width + 30 || y > size.height + 30) continue;
      const sprite = this.sprite(node.type, healthOf(node), radius);
      const [side, snap] = [
        sprite.width / ratio,
        (at: number): number => Math.round(at * ratio - sprite.width / 2) / ratio,
      ];
      context.globalAlpha = shown(node) ? 1 : 0.15;
      context.drawImage(sprite, snap(x), snap(y), side, side);
      if (id === selected || id === hovered) ring(x, y, '--accent');
      else if (store.hurtNodes.has(id)) ring(x, y, '--fault');
      else if (near.has(id)) ring(x, y, '--text');
      else if (radius >= RING_RADIUS_MIN && runs(node) && loadOf(node) !== null) {
        ring(x, y, '--line');
        ring(x, y, '--link', Math.min(1, loadOf(node) ?? 0));
      }
    }
    context.globalAlpha = 1;
  }

  // Who is well has the shape of its type. Who is not is a larger disc with the sign of its state.
  private sprite(type: string, health: Health, radius: number): HTMLCanvasElement {
    const shape = shapeOf(isCalm(health) ? type : 'compute');
    const key = `${health} ${radius} ${shape}`;
    const known = this.sprites.get(key);
    if (known) return known;
    const canvas = document.createElement('canvas');
    canvas.width = canvas.height = Math.ceil(radius * this.ratio * (isCalm(health) ? 2 : 2.2 * REACH));
    this.sprites.set(key, canvas);
    const context = canvas.getContext('2d');
    if (!context) return canvas;
    const { tone, sign } = HEALTH[health];
    context.scale(canvas.width / 16, canvas.width / 16);
    context.fillStyle = this.ink(health === 'away' ? '--line' : `--mark-${tone}`);
    context.fill(new Path2D(shape));
    if (!isCalm(health)) {
      Object.assign(context, { font: `700 9px ${this.ink('--sans')}`, textAlign: 'center', textBaseline: 'middle' });
      context.fillStyle = this.ink('--panel');
      context.fillText(sign, 8, 8.5);
    }
    return canvas;
  }

  private names(picture: Picture): void {
    const { context } = this;
    context.font = `11px ${this.ink('--sans')}`;
    for (const { id, text, x, y, width } of namesOf(
      picture,
      radiusOf(picture),
      (name) => context.measureText(name).width,
    )) {
      const node = picture.store.nodes.get(id);
      const { tone } = HEALTH[node ? healthOf(node) : 'unknown'];
      const troubled = tone === 'bad' || tone === 'warn';
      context.fillStyle = this.ink(troubled ? `--${tone}-ground` : '--panel');
      context.fillRect(x - 3, y - LABEL_HEIGHT / 2, width + 6, LABEL_HEIGHT);
      context.fillStyle = this.ink(troubled ? `--${tone}` : '--text');
      context.fillText(text, x, y + 0.5);
    }
  }
}
