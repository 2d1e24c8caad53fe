// The pages work without this file. It adds "/" to search, and keeps the figures current.
'use strict';
const $ = (selector, root = document) => root.querySelector(selector);
const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];

document.addEventListener('keydown', (e) => {
  if (e.key !== '/' || e.ctrlKey || e.metaKey || e.target.closest('input, select, textarea')) return;
  e.preventDefault();
  $('[name=q]')?.focus();
});

// A page that answers a form has no address of its own. It takes another, so that Back does not ask to send the form again.
const address = $('[data-address]')?.dataset.address;
if (address) history.replaceState(null, '', address);

// A second click would only be told that the first one was faster.
let submittedAt = 0;
document.addEventListener('submit', (e) => {
  if (e.target.method !== 'post' || 'repeatable' in e.target.dataset) return;
  if (Date.now() - submittedAt < 5000) e.preventDefault();
  else submittedAt = Date.now();
});
window.addEventListener('pageshow', () => { submittedAt = 0; });

// A part keeps its content while the operator uses it: a button or link must not change under her hand.
document.addEventListener('input', (e) => e.target.closest('[data-live]')?.setAttribute('data-touched', ''));
let movedAt = 0;
document.addEventListener('pointermove', () => { movedAt = Date.now(); });
function inUse(part) {
  const selection = getSelection();
  const approached = Date.now() - movedAt < 3000 && part.matches(':hover') && $('form', part);
  return part.hasAttribute('data-touched') || approached || $('a:active, button:hover, form:focus-within, details[open] > form', part) ||
    (!selection.isCollapsed && selection.containsNode(part, true));
}

function replace(part, next) {
  const stops = 'a, summary';
  const focused = $$(stops, part).indexOf(document.activeElement);
  for (const open of $$('details[id][open]', part)) $(`#${CSS.escape(open.id)}`, next)?.setAttribute('open', '');
  if (part.isEqualNode(next)) return;
  part.replaceWith(next);
  $$(stops, next)[focused]?.focus({ preventScroll: true });
}

// The markup of each part as the server sent it. The part itself also has the operator's changes.
const markupOf = (root) => new Map($$('[data-live]', root).map((part) => [part.id, part.outerHTML]));
let shown = markupOf(document);

// A part in use that the server now sends differently is marked, and a note says that it is out of date.
function update(next) {
  const heading = $('h1').textContent;
  const current = markupOf(next);
  if ([...shown.keys()].join() !== [...current.keys()].join()) {
    replace($('#page'), $('#page', next));
    shown = new Map(current);
  }
  for (const fresh of $$('[data-live]', next)) {
    const part = document.getElementById(fresh.id);
    if (!part) continue;
    const held = Boolean(inUse(part));
    part.toggleAttribute('data-held', held && shown.get(part.id) !== current.get(part.id));
    if (held) continue;
    shown.set(part.id, current.get(part.id));
    replace(part, fresh);
  }
  if (!$('[data-held]')) $('#held').replaceChildren();
  else if (!$('.held')) $('#held').append($('#held-note').content.cloneNode(true));
  document.title = next.title;
  document.body.className = next.body.className;
  // Screen readers hear a new heading, but not each new count.
  const words = (text) => text.replace(/[\d,]/g, '');
  if (words($('h1').textContent) !== words(heading)) $('#news').textContent = $('h1').textContent;
}

function warn(content) {
  if ($('#alert').textContent !== content.textContent) $('#alert').replaceChildren(...content.childNodes);
}

function turnStale() {
  document.body.classList.add('stale');
  document.title = 'No current figures · Semel';
  $('h1[data-calm]')?.replaceChildren('No current figures');
}

// After a failure the old figures stay, in grey, below the reason.
async function refresh() {
  let seconds = 10;
  try {
    if (document.hidden) return schedule(1);
    const response = await fetch(location.href, { signal: AbortSignal.timeout(25000) });
    if (response.status === 401) return location.reload(); // the session has ended: show the sign-in
    const next = new DOMParser().parseFromString(await response.text(), 'text/html');
    const alert = $('#alert', next);
    if (!alert || (!response.ok && !alert.firstElementChild)) throw new Error('not a page of the console');
    warn(alert);
    if (response.ok) {
      update(next);
      // A page that has reached its last state stops refreshing, but not before every part shows that state.
      seconds = Number(next.body.dataset.refresh) || ($('[data-held]') ? 10 : 0);
    } else turnStale();
  } catch {
    warn($('#offline').content.cloneNode(true));
    turnStale();
  }
  schedule(seconds);
}

function schedule(seconds) {
  if (seconds) setTimeout(refresh, 1000 * seconds);
}
schedule(Number(document.body.dataset.refresh));
