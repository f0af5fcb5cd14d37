# Each of the long tests takes half a minute or more.
grapevine_layer(sim DEPENDS stack fabric relay chaos fork EXTERNAL toml LABELS sim SHARDS 10 TIMEOUT 1200 LONG
    BackboneLiars.MovesNoMeshThatDoesNotLie
    IdleMesh.ComesToRestAfterAMassJoinOnAStarvedCore
    LargeMesh.ASplitSoonAfterTheBootHeals
    Scenarios/Shipped.Passes/nats
    Scenarios/Shipped.Passes/partition_hour
    Workload/KeptCase.IsMended/sessions_with_members_taken_for_dead_are_no_leak)

# The build fails for a public operation of a node that no workload uses.
find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
    set(table "${CMAKE_CURRENT_SOURCE_DIR}/workload_operations.cpp")
    set(headers "${PROJECT_SOURCE_DIR}/src/host/stack/stack.hpp" "${PROJECT_SOURCE_DIR}/include/grapevine/node.hpp"
        "${PROJECT_SOURCE_DIR}/include/grapevine/endpoint.hpp")
    foreach(name IN ITEMS admission/admission fabric/lookup/lookup delivery/delivery delivery/carriers topics/topics
            fabric/watch/watch admission/issuing admission/record_exchange)
        list(APPEND headers "${PROJECT_SOURCE_DIR}/src/services/${name}.hpp")
    endforeach()
    set(check "${PROJECT_SOURCE_DIR}/scripts/operations_check.py")
    set(stamp "${CMAKE_CURRENT_BINARY_DIR}/operations.checked")
    add_custom_command(OUTPUT "${stamp}" DEPENDS "${check}" "${table}" ${headers} VERBATIM
        COMMAND "${Python3_EXECUTABLE}" "${check}" "${table}" ${headers} --stamp "${stamp}"
        COMMENT "Looking for operations that no workload uses")
    add_custom_target(grapevine_operations ALL DEPENDS "${stamp}")
endif()
