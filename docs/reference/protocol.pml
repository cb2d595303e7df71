/* A model of release, renewal and revocation, for the model checker Spin. Change it with sections 6
 * and 10 to 12 of protocol.md. `pytest tests/protocol/test_model.py` searches all its states, and then removes each
 * check in turn and requires a counterexample.
 *
 *     spin -run protocol.pml                          every claim holds
 *     spin -DREMOVED=STALE_HEAD -run protocol.pml     without that check, a claim fails
 *     spin -DREMOVED=STALE_HEAD -t protocol.pml       prints the counterexample
 *
 * The log's operator is dishonest, and so is its own witness: it shows any history to anybody, and signs any
 * time. Two other witnesses and one release service are honest. The service may restart at any moment, and the
 * hub's front may delay or drop any message. Signatures cannot be forged, and honest clocks are right.
 *
 * The claims are that a share leaves only after a witnessed release and within the grant's window, that no share
 * leaves and no engine runs after the time that a revoker was promised, and that no faulty party moves a service's
 * clock. The model leaves out keys and signatures, parsing, trust roots, repeats, pending revocations, quorums of
 * approvers and the switch of grants. It says nothing about longer runs or about the code.
 */

/* The bounds, in ticks. There is one grant, one opening and one revocation. */
#define END         4
#define LEASE       2
#define HEAD_AGE    1
#define NOT_BEFORE  1
#define NEVER       99

/* The checks, each with its place in the protocol. */
#define WITNESS_EXTENDS   1   /* 1: a witness cosigns only what extends its last checkpoint */
#define QUORUMS_OVERLAP   2   /* 5.2: three of three witnesses, and not two */
#define VIEW_EXTENDS      3   /* 6.3 steps 4 and 5: the view never goes back */
#define QUORUM_TIME       4   /* 6.3: only a time that a quorum attests counts */
#define VIEW_STORED       5   /* 6.3: the view is stored before the service acts on it */
#define WINDOW            6   /* 7.2 check 22: now is in the request's window */
#define RELEASE_IN_VIEW   7   /* 10 step 15: the view holds the release */
#define GRANT_RECHECKED   8   /* 10 step 15: the grant is checked again */
#define LEASE_NOT_OVER    9   /* 10 step 15: a stalled release expires with its lease */
#define ENGINE_EXITS      10  /* 10: the engine exits when its lease ends */
#define RENEWAL_CHECKED   11  /* 11 step 2: a revoked grant is not renewed */
#define STALE_HEAD        12  /* 11 step 4: no renewal on an old view */

#ifndef REMOVED
#define REMOVED 0
#endif
#define in_force(check)          (REMOVED != check)
#define passes(check, condition) (!in_force(check) || (condition))

/* A history is what follows the grant in one version of the log. */
#define EMPTY                 0
#define RELEASED              1
#define REVOKED               2
#define RELEASED_THEN_REVOKED 3
#define REVOKED_THEN_RELEASED 4
#define HISTORIES             5

#define has_release(h)    (h == RELEASED || h >= RELEASED_THEN_REVOKED)
#define has_revocation(h) (h >= REVOKED)
#define extends(h, old)   (old == EMPTY || h == old || (old <= REVOKED && h == old + 2))

#define max(a, b) ((a) > (b) -> (a) : (b))
#define min(a, b) ((a) < (b) -> (a) : (b))

/* The world. */
byte tick;
bool revocation_signed;
byte promised = NEVER;            /* the earliest "readable until" that anybody was given */

/* The honest witnesses. */
byte last_cosigned[2];
byte cosignature[2 * HISTORIES];  /* 1 + the time, or 0 if there is none */

/* The release service. */
bool release_signed;
bool answered;
byte released_at;
byte view;
byte view_time;
byte stored_view;

/* The engine. */
bool running;
byte engine_clock;
byte lease_end;
byte renewal;                     /* 1 + signedAt of a renewal that the front holds, or 0 */

/* Valid within one step only. */
byte history;
bool refreshed;

#define earliest(h) min(cosignature[h], cosignature[HISTORIES + h])
#define latest(h)   max(cosignature[h], cosignature[HISTORIES + h])
#define attested(h) (in_force(QUORUMS_OVERLAP) -> earliest(h) : latest(h))
#define now_here    max(tick, view_time)

inline choose_history() {
    if
    :: history = EMPTY
    :: release_signed -> history = RELEASED
    :: revocation_signed -> history = REVOKED
    :: release_signed && revocation_signed -> history = RELEASED_THEN_REVOKED
    :: release_signed && revocation_signed -> history = REVOKED_THEN_RELEASED
    fi
}

inline pass_time() {
    tick++;
    printf("tick %d\n", tick);
    if
    :: running ->
        engine_clock++;
        running = passes(ENGINE_EXITS, engine_clock < lease_end)
    :: else
    fi
}

inline cosign(witness) {
    choose_history();
    if
    :: passes(WITNESS_EXTENDS, extends(history, last_cosigned[witness])) ->
        last_cosigned[witness] = history;
        cosignature[HISTORIES * witness + history] = tick + 1;
        printf("witness %d cosigns history %d\n", witness, history)
    :: else
    fi
}

inline refresh() {
    choose_history();
    refreshed = attested(history) && passes(VIEW_EXTENDS, extends(history, view));
    if
    :: refreshed ->
        view = history;
        view_time = max(view_time, attested(history) - 1);
        if
        :: !in_force(QUORUM_TIME) -> view_time = max(view_time, tick + 1)
        :: true
        fi;
        if
        :: stored_view = view
        :: !in_force(VIEW_STORED)
        fi;
        printf("the service reads history %d, with the time %d\n", view, view_time)
    :: else
    fi
}

inline restart() {
    view = stored_view;
    view_time = 0;
    printf("the service restarts\n")
}

/* Section 10, steps 1 to 13. */
inline sign_release() {
    refresh();
    if
    :: refreshed && !has_revocation(view) && passes(WINDOW, now_here >= NOT_BEFORE) ->
        release_signed = true;
        released_at = now_here;
        printf("the service signs a release, dated %d\n", released_at)
    :: else
    fi
}

/* Section 10, steps 14 to 16: at once, or when the same request comes again. */
inline send_share() {
    refresh();
    if
    :: (refreshed &&
        passes(RELEASE_IN_VIEW, has_release(view)) &&
        passes(GRANT_RECHECKED, !has_revocation(view)) &&
        passes(LEASE_NOT_OVER, now_here < released_at + LEASE)) ->
        answered = true;
        printf("the share leaves\n");

        /* Claim 1: a share leaves only after its release was witnessed, and before any revocation. */
        assert(attested(RELEASED) || attested(RELEASED_THEN_REVOKED));
        /* Claim 2: no share leaves before the grant begins. */
        assert(tick >= NOT_BEFORE);
        /* Claim 3: no share leaves after the time that was promised. */
        assert(tick < promised);

        engine_clock = max(tick, released_at);
        lease_end = released_at + LEASE;
        running = engine_clock < lease_end;
        released_at = 0
    :: else
    fi
}

/* Section 11. If the refresh fails, the service goes on with its last view. */
inline renew() {
    refresh();

    /* Claim 4: no faulty party moves the service's clock, so the hub's request is never stale. */
    assert(now_here == tick);

    if
    :: passes(RENEWAL_CHECKED, !has_revocation(view)) && passes(STALE_HEAD, now_here - view_time <= HEAD_AGE) ->
        renewal = now_here + 1;
        printf("the service renews, dated %d\n", now_here)
    :: else
    fi
}

inline take_renewal() {
    engine_clock = max(engine_clock, renewal - 1);
    lease_end = renewal - 1 + LEASE;
    renewal = 0;
    running = engine_clock < lease_end;
    printf("the engine takes the renewal\n")
}

/* What `grant revoke` and a dossier say, from any witnessed checkpoint that has the revocation. */
inline read_revocation() {
    choose_history();
    if
    :: attested(history) && has_revocation(history) ->
        promised = min(promised, (has_release(history) -> latest(history) - 1 + HEAD_AGE + LEASE : tick));
        printf("a reader of history %d is promised: readable until %d\n", history, promised)
    :: else
    fi
}

/* Section 12: the service logs that it renews no more. */
inline confirm() {
    promised = min(promised, now_here + LEASE);
    printf("the service confirms: readable until %d\n", promised)
}

/* Forget what no longer matters, which keeps the search small. */
inline forget() {
    history = EMPTY;
    refreshed = false;
    promised = (promised > END -> NEVER : max(promised, tick));
    if
    :: !running ->
        engine_clock = 0;
        lease_end = 0;
        renewal = 0
    :: else
    fi
}

active proctype world() {
    do
    :: atomic {
        if
        :: tick < END -> pass_time()
        :: cosign(0)
        :: cosign(1)
        :: refresh()
        :: restart()
        :: !revocation_signed -> revocation_signed = true
        :: !release_signed -> sign_release()
        :: release_signed && !answered -> send_share()
        :: running -> renew()
        :: running && renewal -> take_renewal()
        :: revocation_signed -> read_revocation()
        :: has_revocation(view) -> confirm()
        fi;

        /* Claim 5: no engine runs after the time that was promised. */
        assert(!running || tick < promised);
        forget()
    }
    od
}
