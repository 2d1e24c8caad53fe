-- The call c is or was done only because an operator has said so: the provider has not confirmed it.
-- A stored row can still have that mark although its call has changed since. Its epoch is then higher than entered_epoch.
(c.done_by_operator AND c.entered_epoch = c.epoch) IS TRUE
